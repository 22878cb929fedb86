package server

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/gateway/metrics"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

func TestQueueMetricsAreBoundedAndNarrowed(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c, log := alone(t), &warningtest.Log{}
	c.HTTP, c.Node.Logger, c.QueueMetrics = "127.0.0.1:0", log.Logger(), []string{"b", "a1", "a", "a"}
	c.Queues = &QueueListing{storeapi.QueuesQuery, storeapi.DecodeQueues}
	c.Tokens = writeFile(t, filepath.Join(t.TempDir(), "tokens"),
		auth.Grant{Name: "all", Role: operation.Admin}.Line("all")+"\n"+
			auth.Grant{Name: "shop", Role: operation.Writer, Prefix: "a99"}.Line("shop"))
	s := start(t, c)
	cl, err := client.New(client.Options{
		Endpoints: []string{s.Address()}, Token: "all", Timeout: patience,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	replace := func(lines string) {
		options := client.ImportOptions{Mode: client.ImportReplace}
		if _, err := cl.Import(t.Context(), strings.NewReader(lines), options); err != nil {
			t.Fatal(err)
		}
	}
	const stack = `{"type":"stack","name":"%s%d","items":["x"]}` + "\n"
	lines := fmt.Appendf(nil, stack+stack, "b", 0, "unselected", 0)
	for i := range maxMetricQueues {
		lines = fmt.Appendf(lines, stack, "a", i)
	}
	replace(string(lines))
	n := warningtest.InProcess(s.Handler(), "all", log)
	warningtest.Expect(t, warning.TooManyQueues, n)
	for token, want := range map[string]int{"all": maxMetricQueues, "shop": 11, "": 0} {
		got := 0
		for try := 0; try < 20 && got == 0; try++ { // a scrape of a stalled node has no queues
			text := warningtest.InProcess(s.Handler(), token, log).Get("/metrics")
			got = strings.Count(text, `state="waiting"`)
		}
		if got != want {
			t.Errorf("the token %q sees %d queues, want %d", token, got, want)
		}
	}
	replace(`{"type":"key","name":"b0","value":""}`)
	warningtest.ExpectGone(t, warning.TooManyQueues, n)
}

// The queue of a prefix with a comma is reported once, however many queues its parts select.
func TestQueueMetricsPreferWholeValues(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for _, crowd := range []int{1, maxMetricQueues} {
		c := alone(t)
		c.HTTP = "127.0.0.1:0"
		c.QueueMetrics = []string{"shop,eu"}
		c.Queues = &QueueListing{storeapi.QueuesQuery, storeapi.DecodeQueues}
		s := start(t, c)
		cl, err := client.New(client.Options{Endpoints: []string{s.Address()}, Timeout: patience})
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		const stack = `{"type":"stack","name":"%s%d","items":["x"]}` + "\n"
		lines := fmt.Appendf(nil, stack, "shop,eu:", 1)
		for i := range crowd {
			lines = fmt.Appendf(lines, stack, "eu", i)
		}
		_, err = cl.Import(t.Context(), strings.NewReader(string(lines)), client.ImportOptions{})
		if err != nil {
			t.Fatal(err)
		}
		var queues []metrics.Queue
		poll.Eventually(t, "the queues are read in time", func() bool {
			queues = newQueueReader(s, &c).read()
			return queues != nil
		})
		if len(queues) != min(crowd+1, maxMetricQueues) || queues[0].Name != "shop,eu:1" {
			t.Errorf("beside %d others, %d queues begin with %q", crowd, len(queues), queues[0].Name)
		}
	}
}

func TestQueueMetricsTakeLists(t *testing.T) {
	for value, want := range map[string][]string{
		"mails,bills":   {"mails,bills", "bills", "mails"},
		"mails, bills,": {"mails, bills,", "bills", "mails"},
		",odd":          {",odd", "odd"},
		",":             {","},
		"with a space ": {"with a space "},
		"":              {""},
	} {
		got := newQueueReader(nil, &Config{QueueMetrics: []string{value}}).prefixes
		if !slices.Equal(got, want) {
			t.Errorf("%q selects %q, want %q", value, got, want)
		}
	}
}
