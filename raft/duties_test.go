package raft_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// duty is the number of one of "The host's duties" in the package comment.
type duty int

const (
	startWithSameMembers duty = iota + 1
	joinEmpty
	neverReuseID
	restartFromWholeDisk
	syncAtStart
	startFromNamedSnapshot
	startStateFromSnapshot
	skipEmptyAppend
	writeAtomically
	deleteReplacedEntries
	acknowledgeWhenDurable
	saveAppliedMembers
	saveBeforeCompact
	reportShipped
	dropInstallWithoutFile
	keepNeededSnapshots
	restoreInOrder
	reportApplied
	answerByIndexAndTerm
	serveWhenApplied
	useNewReadIDs
	checkMessages
	leaveDataAlone
)

// omissions has a row for each duty: words from its text, and how a host without it fails. The
// search for that failure begins at seed. If a change of the package moves the failure to a much
// later seed, enter the one that the test logs.
var omissions = []struct {
	duty    duty
	words   string
	seed    uint64
	failure string // a regular expression
}{
	{startWithSameMembers, "the same Restored.Snapshot.Members", 1, "both lead term"},
	{joinEmpty, "an empty Restored", 22, "both lead term"},
	{neverReuseID, "Never reuse a NodeID", 8, "entries that this disk has lost"},
	{restartFromWholeDisk, "all that it has made durable", 5, "has lost entry"},
	{syncAtStart, "Sync the files", 15, "has lost entry"},
	{startFromNamedSnapshot, "a durable Append has named it", 28, "leaves a gap"},
	{startStateFromSnapshot, "exactly Restored.Snapshot", 0, "a wrong state"},
	{skipEmptyAppend, "its Seq is not 0", 0, "has forgotten term"},
	{writeAtomically, "atomically", 20, "two entries are applied"},
	{deleteReplacedEntries, "that an Append replaces", 90, "deletes a committed|terms decrease"},
	{acknowledgeWhenDurable, "once the Append is durable", 1, "has lost entry"},
	{saveAppliedMembers, "the last applied EntryConfig", 0, "another configuration"},
	{saveBeforeCompact, "before you call Compact", 0, "has a gap"},
	{reportShipped, "with Shipped", 26, "no progress"},
	{dropInstallWithoutFile, "Drop an InstallSnapshot", 4, "not on its disk"},
	{keepNeededSnapshots, "delete a snapshot only if", 4, "not on its disk"},
	{restoreInOrder, "in one queue", 2, "a wrong state"},
	{reportApplied, "Call Applied", 0, "no progress"},
	{answerByIndexAndTerm, "its index and term", 2, "is not in the log"},
	{serveWhenApplied, "ReadGrant.Index is applied", 2, "a stale read"},
	{useNewReadIDs, "a new ID", 176, "a stale read"},
	{checkMessages, "undamaged messages", 2, "two entries are applied"},
	{leaveDataAlone, "Never modify", 1, "is not in the log"},
}

// The listed duties are sufficient.
func TestDutiesKeepAHostSafe(t *testing.T) {
	t.Parallel()
	reached := map[string]int{}
	for seed := range slow.Rounds[uint64](40, 2000) {
		if failure := runDuties(seed, 0, reached); failure != "" {
			t.Fatalf("seed %d: %s", seed, failure)
		}
	}
	t.Log(reached)
	for _, situation := range []string{
		"a crash", "a lost disk", "a join", "a restore", "a read", "an InstallSnapshot without its file",
	} {
		if reached[situation] == 0 {
			t.Errorf("no seed has %s", situation)
		}
	}
}

// Each listed duty is necessary: a seed fails without it, and passes with it.
func TestDutiesAreEachNeeded(t *testing.T) {
	t.Parallel()
	const maxSeeds = 3000
	for _, o := range omissions {
		t.Run(fmt.Sprint(o.duty), func(t *testing.T) {
			expected := regexp.MustCompile(o.failure)
			for seed := o.seed; seed < o.seed+maxSeeds; seed++ {
				failure := runDuties(seed, o.duty, map[string]int{})
				if !expected.MatchString(failure) {
					continue
				}
				t.Logf("seed %d: %s", seed, failure)
				if failure := runDuties(seed, 0, map[string]int{}); failure != "" {
					t.Errorf("the seed also fails with all duties: %s", failure)
				}
				return
			}
			t.Errorf("none of %d seeds fails with %q", maxSeeds, o.failure)
		})
	}
}

func TestDutiesAreThoseOfTheDoc(t *testing.T) {
	item := regexp.MustCompile(`(?m)^//  \d+\. .*\n(//     .*\n)*`)
	listed := item.FindAllString(readSource(t, "doc.go"), -1)
	if len(listed) != len(omissions) {
		t.Fatalf("doc.go lists %d duties, and the tests omit %d", len(listed), len(omissions))
	}
	for i, o := range omissions {
		text := strings.ReplaceAll(listed[i], "\n//     ", " ")
		isNumbered := o.duty == duty(i+1) && strings.HasPrefix(text, fmt.Sprintf("//  %d. ", o.duty))
		if !isNumbered || !strings.Contains(text, o.words) {
			t.Errorf("duty %d should have the words %q, but doc.go has:\n%s", o.duty, o.words, text)
		}
	}
}
