package server

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

func TestWarningOfAFullLearner(t *testing.T) {
	t.Parallel()
	first := alone(t)
	first.Node.Election = 10 * time.Minute // a learner must keep up for that long to be promoted
	leader := startWatched(t, first)
	leader.send("PUT", "/v1/kv/k", "", "x")

	second := alone(t)
	second.Node.ID = 2
	second.Node.Cluster = nil
	second.Node.Join = []string{first.Node.Cluster[1]}
	second.Node.ScrubInterval = 100 * time.Millisecond
	learner := startWatched(t, second)
	poll.Eventually(t, "the learner has the data", func() bool {
		return learner.Get("/v1/kv/k?consistency=stale") == "x"
	})
	// A node with missing files reports that it has no space.
	if err := os.Remove(filepath.Join(second.Node.Dir, "identity")); err != nil {
		t.Fatal(err)
	}
	wantText(t, warningtest.Expect(t, warning.LearnerFull, leader.Node), "node 2, a learner")
	leader.send("DELETE", "/v1/members/2", "", "")
	warningtest.ExpectGone(t, warning.LearnerFull, leader.Node)
}
