package client_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// clingingProxy keeps the first pop alive at the node after its client has left, and never passes
// its reply on. arrived is closed when it has that pop; status gets the node's answer to it.
func clingingProxy(t *testing.T, address string) (at string, arrived chan bool, status chan int) {
	t.Helper()
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	transport := &http.Transport{}
	proxy.Transport = transport
	arrived, status = make(chan bool), make(chan int, 1)
	var seen atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/pop") || seen.Swap(true) {
			proxy.ServeHTTP(w, r)
			return
		}
		body, _ := io.ReadAll(r.Body)
		onward, reply := r.Clone(t.Context()), httptest.NewRecorder()
		onward.Body = io.NopCloser(bytes.NewReader(body))
		close(arrived)
		proxy.ServeHTTP(reply, onward)
		status <- reply.Code
		<-r.Context().Done()
	}))
	t.Cleanup(func() {
		server.Close()
		transport.CloseIdleConnections()
	})
	return server.URL, arrived, status
}

// A cancelled pop that lives on behind a proxy takes nothing later. If it had taken a value
// already, the caller gets that.
func TestCancelledPop(t *testing.T) {
	address, stop := oneNode()
	t.Cleanup(stop)
	producer := clientAt(t, address, false)
	for stack, taken := range map[string]bool{"waiting": false, "taken": true} {
		t.Run(stack, func(t *testing.T) {
			push := func(stack string) {
				_, err := producer.Push(t.Context(), stack, [][]byte{[]byte("job")}, client.PushOptions{})
				if err != nil {
					t.Error(err)
				}
			}
			push("other") // the node has a leader
			proxy, arrived, status := clingingProxy(t, address)
			ctx, cancel := context.WithCancel(t.Context())
			go func() {
				defer cancel()
				if <-arrived; taken {
					push(stack)
					<-status
				}
			}()
			got, err := clientAt(t, proxy, false).Pop(ctx, stack, client.PopOptions{Wait: time.Hour})
			if taken {
				if err != nil || len(got.Values) != 1 || string(got.Values[0]) != "job" || got.Replayed {
					t.Errorf("%+v, %v", got, err)
				}
				return
			}
			if !errors.Is(err, client.ErrNotApplied) || !errors.Is(err, context.Canceled) {
				t.Fatal(err)
			}
			push(stack)
			if code := <-status; code != http.StatusGone {
				t.Errorf("the node answers the pop with %d", code)
			}
			if got, err = producer.Pop(t.Context(), stack, client.PopOptions{}); len(got.Values) != 1 {
				t.Errorf("the job is gone: %+v, %v", got, err)
			}
		})
	}
}
