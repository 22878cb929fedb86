package load

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// Job is the argument of a job in a backlog. Every system stores it as JSON.
type Job struct {
	Value string
	Lines []OrderLine `json:",omitempty"`
}

// OrderLine is a part of a large job, so that the job's JSON is nested as in real programs.
type OrderLine struct {
	Article, Title  string
	Quantity, Cents int
	Tags            []string
}

// JobKind is the size and the uniqueness of the jobs in a backlog.
type JobKind string

// The kinds of jobs.
const (
	PlainJobs  JobKind = ""       // equal jobs, with a Value of ValueBytes
	LargeJobs  JobKind = "2KB"    // equal jobs, with 2 KB of nested JSON
	UniqueJobs JobKind = "unique" // like PlainJobs, but each has a random Name
)

const (
	nameBytes  = 36 // as long as a UUID
	orderLines = 17
)

// Name returns the unique name of a job of the kind UniqueJobs.
func (j Job) Name() string { return j.Value[:nameBytes] }

// Backlog describes the jobs of one bulk enqueue.
type Backlog struct {
	Jobs int
	Kind JobKind
}

// NewJobs returns the jobs of the backlog.
func (b Backlog) NewJobs() []Job {
	job := Job{Value: strings.Repeat("x", ValueBytes)}
	if b.Kind == LargeJobs {
		job.Lines = newOrderLines()
	}
	jobs := slices.Repeat([]Job{job}, b.Jobs)
	if b.Kind == UniqueJobs {
		for i := range jobs {
			jobs[i].Value = randomName() + job.Value[nameBytes:]
		}
	}
	return jobs
}

func newOrderLines() (lines []OrderLine) {
	for i := range orderLines {
		lines = append(lines, OrderLine{
			Article: fmt.Sprintf("A-%06d", 7919*i), Title: "Dry stone walling hammer",
			Quantity: 1 + i%4, Cents: 1999 + 250*i, Tags: []string{"tools", "outdoor"},
		})
	}
	return lines
}

func randomName() string {
	var random [nameBytes / 2]byte
	rand.Read(random[:])
	return hex.EncodeToString(random[:])
}
