package upgrade

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/respclient"
)

// redisLoad has a client for each node, which moves on to the next node when a command fails.
type redisLoad struct {
	t         *testing.T
	addresses []string
	rounds    [3]int         // completed, by client
	samples   [3][]onceWrite // the first and last round of each run
}

// onceWrite is a write whose last command has ONCE, and its reply.
type onceWrite struct {
	commands [][]string
	reply    respclient.Reply
}

// start starts the clients, which run until stop is set.
func (l *redisLoad) start(running *sync.WaitGroup, stop *atomic.Bool) {
	for client := range l.rounds {
		running.Go(func() {
			first := l.round(client)
			last := l.round(client)
			for !stop.Load() && !l.t.Failed() {
				last = l.round(client)
			}
			l.samples[client] = slices.Concat(l.samples[client], first, last)
		})
	}
}

// round runs writes whose replies show if an earlier one was lost or doubled.
func (l *redisLoad) round(client int) (writes []onceWrite) {
	addresses := slices.Concat(l.addresses[client:], l.addresses[:client])
	round := l.rounds[client] + 1
	item, name := strconv.Itoa(round), func(s string) string { return fmt.Sprint(s, client) }
	once := func(want string, commands ...[]string) {
		last := &commands[len(commands)-1]
		*last = append([]string{"ONCE", fmt.Sprint(client, "-", round, "-", len(writes))}, *last...)
		reply := retryRedis(l.t, addresses, commands...)
		if reply.String() != want {
			l.t.Errorf("%q gets %v, not %s", commands, reply, want)
		}
		writes = append(writes, onceWrite{commands, reply})
	}
	once(":1", []string{"LPUSH", name("todo"), item})
	once(strconv.Quote(item), []string{"RPOPLPUSH", name("todo"), name("doing")})
	once(fmt.Sprintf("[%q %q]", name("doing"), item), []string{"BLPOP", name("doing"), "10"})
	once(fmt.Sprintf("[:%d :%d]", round, round), []string{"MULTI"},
		[]string{"RPUSH", name("done"), item}, []string{"INCR", name("count")}, []string{"EXEC"})
	once(":"+item, []string{"APPEND", name("text"), "x"})
	once(strconv.Quote(fmt.Sprint(float64(round)/2)), []string{"INCRBYFLOAT", name("half"), "0.5"})
	once("+OK", []string{"SET", name("ttl"), item, "PX", "100"})
	stream, id := name("stream"), item+"-0"
	if round == 1 {
		once("+OK", []string{"XGROUP", "CREATE", stream, "workers", "0", "MKSTREAM"})
	}
	once(strconv.Quote(id), []string{"XADD", stream, id, "f", "v"})
	once(fmt.Sprintf(`[[%q [[%q ["f" "v"]]]]]`, stream, id),
		[]string{"XREADGROUP", "GROUP", "workers", "ann", "STREAMS", stream, ">"})
	once(":1", []string{"XACK", stream, "workers", id})
	once(":0", []string{"SETBIT", name("bits"), strconv.Itoa(round * 1001), "1"})
	l.rounds[client] = round
	return writes
}

// retrySamples sends the sampled writes again, to every node.
func (l *redisLoad) retrySamples() {
	for _, address := range l.addresses {
		for _, w := range slices.Concat(l.samples[:]...) {
			if got := retryRedis(l.t, []string{address}, w.commands...); got.String() != w.reply.String() {
				l.t.Errorf("%s: the retry of %q gets %v, not %v", address, w.commands, got, w.reply)
			}
		}
	}
}

// checkData checks that a node has the effect of each round exactly once.
func (l *redisLoad) checkData(address string) {
	for client, rounds := range l.rounds {
		var done []string
		for i := range rounds {
			done = append(done, strconv.Itoa(i+1))
		}
		name := func(s string) string { return fmt.Sprint(s, client) }
		type expectedRead struct{ command, want []string }
		reads := []expectedRead{
			{[]string{"LRANGE", name("done"), "0", "-1"}, done},
			{[]string{"EXISTS", name("todo"), name("doing")}, []string{"0"}},
			{[]string{"STRLEN", name("text")}, done[rounds-1:]},
			{[]string{"MGET", name("count"), name("half")},
				[]string{done[rounds-1], fmt.Sprint(float64(rounds) / 2)}},
			{[]string{"XLEN", name("stream")}, done[rounds-1:]},
			{[]string{"XPENDING", name("stream"), "workers", "-", "+", "1"}, nil},
			{[]string{"BITCOUNT", name("bits")}, done[rounds-1:]},
		}
		for _, read := range reads {
			got := retryRedis(l.t, []string{address}, read.command)
			if !slices.Equal(got.Texts(), read.want) {
				l.t.Errorf("%s: after %d rounds, %q gets %.200s", address, rounds, read.command, got)
			}
		}
	}
}
