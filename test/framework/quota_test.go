package framework

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// TestLogQuota: the saved state of a Log counts against max_data_bytes.
func TestLogQuota(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newTables(t, 1, "--max-data-bytes=1000")
		rows, ctx := c.at(0), t.Context()
		rows.log.Frees(func(command []byte) bool { return bytes.Contains(command, []byte(`"Value":""`)) })
		large := []byte(`{"Key":"a","Version":-1,"Value":"` + strings.Repeat("x", 1000) + `"}`)
		first, err := rows.log.ProposeOnce(ctx, "first", large)
		if err != nil {
			t.Fatal(err)
		}
		awaitCode := func(code string) {
			t.Helper()
			for end, again := time.Now().Add(time.Minute), time.Tick(time.Millisecond); ; <-again {
				attempt, cancel := context.WithTimeout(ctx, 200*time.Millisecond) // a call retries no_space
				_, err := rows.put(attempt, put{"b", "1", -1})
				cancel()
				if e, _ := errors.AsType[*drystone.Error](err); err == nil && code == "" ||
					e != nil && e.Code == code {
					return
				} else if time.Now().After(end) {
					t.Fatalf("a write gets %v, want the code %q", err, code)
				}
			}
		}
		awaitCode("no_space")
		if again, err := rows.log.ProposeOnce(ctx, "first", large); !bytes.Equal(again, first) {
			t.Errorf("a retry gets %.40s, %v", again, err)
		}
		if _, err := rows.put(ctx, put{"a", "", -1}); err != nil {
			t.Fatalf("a command that frees: %v", err)
		}
		awaitCode("")
	})
}

// A process may stall during a measurement, as under a CPU limit. That must not suspend the
// measurements, because only they notice a small command that adds much data.
func TestLogQuotaAfterOneStall(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		const quota = 1 << 20
		var log *drystone.Log
		newCluster(t, 1, func(_ int, o drystone.Options) (_ *drystone.Node, err error) {
			o.Flags = []string{fmt.Sprint("--max-data-bytes=", quota)}
			log, err = drystone.OpenLog(o)
			if err != nil {
				return nil, err
			}
			return log.Node(), nil
		})
		stalled := make(chan struct{})
		stallOnce := sync.OnceFunc(func() {
			time.Sleep(time.Second)
			close(stalled)
		})
		go func() {
			size := 1
			for e := range log.Committed() {
				switch {
				case e.Save != nil:
					if size > 1 {
						stallOnce()
					}
					e.Save.Write(make([]byte, size))
				case string(e.Command) == "fill":
					size += quota
				default:
					size++
				}
			}
		}()
		if _, err := log.Propose(t.Context(), []byte("add")); err != nil {
			t.Fatal(err)
		}
		<-stalled
		if _, err := log.Propose(t.Context(), []byte("fill")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * time.Second)
		_, err := log.Propose(t.Context(), []byte("add"))
		if e, _ := errors.AsType[*drystone.Error](err); e == nil || e.Code != "no_space" {
			t.Errorf("15 s after the data has reached the quota, a write gets %v, want no_space", err)
		}
	})
}
