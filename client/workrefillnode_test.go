package client_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
)

// A change of the node's prices or of its reply would slow every worker down, and fail no other
// test.
func TestLargestRefillTakesOneEntry(t *testing.T) {
	c := clientWithMails(t, "anna")
	for _, size := range []int{1, 128, 1000, 16_000} {
		stack := fmt.Sprint("size-", size)
		value := bytes.Repeat([]byte("x"), size)
		label := strings.Repeat("w", 60)
		count := client.RefillSlots(client.ReservedItem{Stack: stack, Value: value}, label)
		var entries []uint64
		for range 3 { // the node writes some entries of its own
			_, err := c.Push(t.Context(), stack, slices.Repeat([][]byte{value}, 2*count),
				client.PushOptions{})
			must(err)
			first, err := c.ReserveMany(t.Context(), []string{stack}, uint64(count),
				client.ReserveOptions{Worker: label, Backoff: client.DefaultBackoff})
			must(err)
			entries = append(entries, postRefill(t, c, first.Items)-first.Index)
		}
		if slices.Min(entries) != 1 {
			t.Errorf("refills of %d jobs of %d bytes took %v entries", count, size, entries)
		}
	}
}

// postRefill sends a refill, checks the form of its reply, and returns its log index.
func postRefill(t *testing.T, c *client.Client, done []client.ReservedItem) (index uint64) {
	request := bytes.NewBufferString(`{"then":[`)
	for _, item := range done {
		fmt.Fprintf(request, `{"do":"ack","stack":%q,"lease":%d},`, item.Stack, item.Lease)
	}
	fmt.Fprintf(request, `{"do":"reserve","stacks":[%q],"count":%d}]}`, done[0].Stack, len(done))
	response, err := http.Post(c.Endpoints()[0]+"/v1/txn", "application/json", request)
	must(err)
	defer response.Body.Close()
	if reply, _ := io.ReadAll(response.Body); !client.IsUsualRefill(reply) {
		t.Errorf("the worker needs package json for %.500s", reply)
	}
	_, err = fmt.Sscan(response.Header.Get("Drystone-Index"), &index)
	must(err)
	return index
}
