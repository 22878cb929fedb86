package storeload

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/proof/workload"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
)

// groupStream is the stream that has consumer groups. Apart from the writes in this file, only
// flushes change it.
const groupStream = "jobs"

var groupNames = []string{"g1", "g2"}

func words(command string, arguments ...any) handlers.Words {
	return handlers.Words{Command: command, Arguments: bytes.Fields(fmt.Appendln(nil, arguments...))}
}

func groupRead(group, consumer, options, id string) handlers.Words {
	return words("xreadgroup", "GROUP", group, consumer, options, "STREAMS", groupStream, id)
}

func listPending(group, options string) handlers.ReadWords {
	return handlers.ReadWords{Words: words("xpending", groupStream, group, options)}
}

// drawForGroup draws a request of a producer, a consumer or an operator of groupStream.
func (s *Store) drawForGroup(read, mayWait bool) (encoded []byte, waits bool) {
	encode := func(argument any) []byte { return dispatch.Operations.Encode(nil, argument) }
	group, consumer := pick(s, groupNames...), pick(s, "anna", "ben", "carl")
	switch {
	case read:
		poll := handlers.Poll{Words: groupRead(group, "poller", "COUNT 1", ">")}
		return encode(pick[any](s, poll, listPending(group, ""))), false
	case s.Undelivered(s.log.Index, group) == math.MaxUint64 && s.Below(8) > 0:
		return encode(words("xgroup|create", groupStream, group, pick(s, "0", "$"), "MKSTREAM")), false
	case mayWait && s.Below(3) == 0:
		next := groupRead(group, consumer, pick(s, "COUNT 1", "COUNT 3"), ">")
		return encode(handlers.AwaitGroup{Words: next, Polled: s.Below(4) > 0}), true
	case s.Below(6) == 0: // list idle times in a write, as the model has none for reads
		return encode(dispatch.Exec{Steps: [][]byte{
			encode(s.drawGroupWrite(group, consumer)), encode(s.drawGroupWrite(group, consumer)),
			encode(listPending(group, "- + 10")),
		}}), false
	}
	return encode(s.drawGroupWrite(group, consumer)), false
}

func (s *Store) drawGroupWrite(group, consumer string) any {
	ids := append(s.Model.StreamIDs(s.log.Index, groupStream, group), redis.StreamID{}.Member())
	id := func() string { return string(redis.StreamIDOf(pick(s, ids...)).Text()) }
	count, minIdle := pick(s, "COUNT 1", "COUNT 3"), pick(s, 0, 100, 2000)
	switch n := s.Below(100); {
	case n < 30:
		return redis.AddEntry{
			TrimStream: redis.TrimStream{
				Name: groupStream, Retention: redis.Retention{Keep: redis.KeepNewest, MaxLen: 8},
			},
			Generate: redis.GenerateID, Values: [][]byte{[]byte("job"), s.Value()},
		}
	case n < 55:
		return groupRead(group, consumer, count+pick(s, "", "", "", " NOACK"), ">")
	case n < 92:
		return pick(s, words("xack", groupStream, group, id(), id()),
			groupRead(group, consumer, count, pick(s, "0", id())),
			words("xclaim", groupStream, group, consumer, minIdle, id(), id()),
			words("xautoclaim", groupStream, group, consumer, minIdle, pick(s, "0", id()), count))
	}
	return pick[any](s, words("xgroup|setid", groupStream, group, id()),
		words("xgroup|delconsumer", groupStream, group, consumer),
		redis.DeleteMembers{
			Typed:   redis.Typed{Name: groupStream, Type: keyspace.Stream},
			Members: [][]byte{[]byte(pick(s, ids...))},
		},
		pick[any](s, words("xgroup|destroy", groupStream, group),
			redis.Delete{Keys: [][]byte{[]byte(groupStream)}}))
}

func (s *Store) Undelivered(index uint64, group string) uint64 {
	return s.Model.Undelivered(index, groupStream, strings.TrimPrefix(group, ":"))
}

func (s *Store) markConsumerGroup(command, reply []byte) {
	o := store.WriteOf(command)
	r, err := execution.DecodeReply(reply)
	if o == nil || err != nil || len(r.Values) == 0 {
		return
	}
	has := func(prefix string) bool {
		return slices.ContainsFunc(r.Values, func(element []byte) bool {
			return bytes.HasPrefix(element, []byte(prefix))
		})
	}
	switch o.Name {
	case "xreadgroup":
		s.reachIf(has("e"), workload.GroupRead)
		s.reachIf(has("e") && o.MayWait(), workload.GroupAwaited)
		s.reachIf(has("M") && has("N"), workload.PendingDeleted)
		s.reachIf(has("-UNBLOCKED") || has("-NOGROUP the"), workload.GroupGone)
	case "xclaim", "xautoclaim":
		s.reachIf(has("e"), workload.Claimed)
	case "xack":
		s.reachIf(!has(":0"), workload.EntryAcked)
	}
}
