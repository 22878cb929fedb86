package load

import (
	cryptorand "crypto/rand"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
)

// Job is the argument of a job in a backlog. Every system stores it as JSON.
type Job struct {
	Value string
	Order *Order      `json:",omitempty"`
	Lines []OrderLine `json:",omitempty"`
}

// Order has the fields, besides Job.Value, that differ from one large job to the next. The jobs
// must differ because PostgreSQL compresses and indexes equal jobs at a much lower cost.
type Order struct {
	ID, Payment, Customer, Email, Street, Postcode, Phone string
	Number, Cents, PlacedAt, Warehouse                    int64
}

// OrderLine is a part of a large job, so that the job's JSON is nested as in real programs.
type OrderLine struct {
	Article, Title  string
	Quantity, Cents int
	Tags            []string
}

// JobKind selects the size, the uniqueness and the job groups of the jobs in a backlog.
type JobKind string

// The kinds of jobs.
const (
	PlainJobs  JobKind = ""            // equal jobs, with a Value of ValueBytes
	LargeJobs  JobKind = "2KB"         // 2 KB of nested JSON; a dozen values differ between jobs
	UniqueJobs JobKind = "unique"      // like PlainJobs, but each has a random Name
	FewGroups  JobKind = "10-groups"   // like PlainJobs, but Name is one of 10 job groups
	ManyGroups JobKind = "1000-groups" // like FewGroups, with 1,000 job groups
)

// Groups returns the number of job groups over which a backlog is spread evenly, or 0 if its jobs
// have no groups.
func (k JobKind) Groups() int { return map[JobKind]int{FewGroups: 10, ManyGroups: 1000}[k] }

const (
	nameBytes  = 36 // as long as a UUID
	orderLines = 14
)

// Name returns the job's unique name for the kind UniqueJobs, and the name of its job group for
// FewGroups and ManyGroups.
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
	switch b.Kind {
	case UniqueJobs:
		for i := range jobs {
			jobs[i].Value = randomName() + job.Value[nameBytes:]
		}
	case FewGroups, ManyGroups:
		for i := range jobs {
			group := i * b.Kind.Groups() / len(jobs)
			jobs[i].Value = fmt.Sprintf("%0*d%s", nameBytes, group, job.Value[nameBytes:])
		}
	case LargeJobs:
		r := rand.New(rand.NewPCG(1, largeBacklogs.Add(1)))
		for i := range jobs {
			jobs[i].Value = randomText(r, ValueBytes)
			jobs[i].Order = newOrder(r)
		}
	}
	return jobs
}

// largeBacklogs counts the backlogs of large jobs. The count seeds their random values, so that the
// backlogs differ from each other, but every run generates the same sequence.
var largeBacklogs atomic.Uint64

func newOrder(r *rand.Rand) *Order {
	return &Order{
		ID:        randomText(r, nameBytes),
		Payment:   randomText(r, nameBytes),
		Customer:  randomText(r, 24),
		Email:     randomText(r, 16) + "@example.com",
		Street:    randomText(r, 32),
		Postcode:  randomText(r, 6),
		Phone:     randomText(r, 12),
		Number:    1e9 + r.Int64N(9e9),
		Cents:     1e4 + r.Int64N(9e4),
		PlacedAt:  1.8e12 + r.Int64N(1e10),
		Warehouse: 100 + r.Int64N(900),
	}
}

func randomText(r *rand.Rand, bytes int) string {
	text := make([]byte, bytes)
	for i := range text {
		text[i] = 'a' + byte(r.IntN(26))
	}
	return string(text)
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
	cryptorand.Read(random[:])
	return hex.EncodeToString(random[:])
}
