package torture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// Some clients disconnect while their pops are in flight. Each such connection is a departure. Most
// of these clients only close their sending side, and keep reading. They bypass the proxies, so
// they see exactly which replies the node has written. Each departure uses a key of its own, so a
// missing item can be traced to one connection.

const (
	departurePause   = 300 * time.Millisecond // the longest wait before the pops
	departureTimeout = 30 * time.Second
)

// queueType holds the commands for a list, a set or a sorted set. In each command, @ is a
// placeholder for the key.
type queueType struct {
	add, read       string
	items           []string
	plain, blocking []queueCommand
}

type queueCommand struct {
	text  string
	takes int // the maximum number of items that it pops
}

var queueTypes = []*queueType{{
	"RPUSH @ a b c d", "LRANGE @ 0 -1", []string{"a", "b", "c", "d"},
	[]queueCommand{{"LPOP @", 1}, {"RPOP @ 2", 2}, {"LMPOP 2 absent @ LEFT COUNT 3", 3}},
	[]queueCommand{{"BLPOP @ 0", 1}, {"BRPOP absent @ 5", 1}, {"BLMPOP 0 1 @ RIGHT COUNT 2", 2}},
}, {
	"SADD @ a b c d", "SMEMBERS @", []string{"a", "b", "c", "d"},
	[]queueCommand{{"SPOP @", 1}, {"SPOP @ 3", 3}}, nil,
}, {
	"ZADD @ 1 a 2.5 b 3 c 4 d", "ZRANGE @ 0 -1 WITHSCORES", []string{"a=1", "b=2.5", "c=3", "d=4"},
	[]queueCommand{{"ZPOPMIN @", 1}, {"ZPOPMAX @ 3", 3}},
	[]queueCommand{{"BZPOPMIN @ 0", 1}, {"BZPOPMAX absent @ 5", 1}},
}}

// otherWrite is a write that is not a pop. It changes how a node reports an unknown outcome in an
// outage: a pop in a pipeline with otherWrite gets the error UNKNOWN, where the node would
// otherwise close the connection.
var otherWrite = queueCommand{"HINCRBY departures pipelines 1", 0}

// draw returns one pop, or a pipeline that begins with one.
func (q *queueType) draw(random *rand.Rand) []queueCommand {
	pops := slices.Concat(q.plain, q.blocking)
	commands := []queueCommand{pops[random.IntN(len(pops))]}
	pops = append(pops, otherWrite)
	for range random.IntN(2) * (1 + random.IntN(3)) {
		commands = append(commands, pops[random.IntN(len(pops))])
	}
	return commands
}

type departure struct {
	history.Departure
	*queueType
	process int // the number of the node's process that gets the pops; see node.process
}

func (d *departure) command(text string) []string {
	return strings.Fields(strings.ReplaceAll(text, "@", d.Name))
}

func (d *departure) itemsIn(reply respclient.Reply) (items []string) {
	values := slices.DeleteFunc(flatten(reply), func(v string) bool { return v == d.Name })
	for item := range slices.Chunk(values, 1+strings.Count(d.items[0], "=")) {
		items = append(items, strings.Join(item, "="))
	}
	return items
}

// departures runs the clients that disconnect during their pops, and collects their records.
type departures struct {
	*run
	mu  sync.Mutex
	all []*departure
}

// startClients starts one departing client for every two load clients. They stop when the load
// clients stop.
func (ds *departures) startClients(ctx context.Context) {
	for client := range (ds.options.Clients + 1) / 2 {
		random := rand.New(rand.NewPCG(ds.options.Seed, ^uint64(client)))
		ds.load.wait.Go(func() {
			for i := 1; ctx.Err() == nil && !ds.load.stop.Load(); i++ {
				d := &departure{queueType: queueTypes[random.IntN(len(queueTypes))]}
				d.Name, d.Items = fmt.Sprintf("q%d-%d", client, i), d.items
				if !ds.depart(ctx, d, random) {
					ctxtime.Sleep(ctx, retryMax)
					continue
				}
				ds.mu.Lock()
				ds.all = append(ds.all, d)
				ds.mu.Unlock()
			}
		})
	}
}

// depart runs one departure: a producer connection adds the items, and a consumer connection sends
// the pops and disconnects. It returns false if it cannot connect to a node, or if the consumer's
// node restarts while it connects.
func (ds *departures) depart(ctx context.Context, d *departure, random *rand.Rand) bool {
	nodes := ds.cluster.nodes
	upTo := func(limit time.Duration) {
		ctxtime.Sleep(ctx, time.Duration(random.Int64N(int64(limit))))
	}
	producer, err := respclient.Dial(nodes[random.IntN(len(nodes))].RESP, attemptMax)
	if err != nil {
		return false
	}
	defer producer.Close()
	n := nodes[random.IntN(len(nodes))]
	d.Node, d.process = int(n.ID), n.process()
	consumer, err := respclient.Dial(n.RESP, departureTimeout)
	if err != nil {
		return false
	}
	defer consumer.Close()
	if n.process() != d.process {
		return false
	}
	add := func() {
		reply, err := producer.Do(d.command(d.add)...)
		d.Added = err == nil && reply.Kind == ':'
	}
	commands := d.draw(random)
	sleeps := slices.Contains(d.blocking, commands[0]) && random.IntN(4) > 0
	if !sleeps {
		add()
	}
	upTo(departurePause) // a fault may begin meanwhile
	var pipeline [][]string
	for i, c := range commands {
		pipeline = append(pipeline, d.command(c.text))
		d.Commands = append(d.Commands, strings.Join(pipeline[i], " "))
		d.Unanswered += c.takes
	}
	d.CallNs = ds.now()
	err = consumer.Send(pipeline...)
	// Add the items only now, so that the client disconnects at about the time when they wake its
	// blocking pop.
	if sleeps {
		upTo(retryMax)
		add()
	}
	upTo(time.Microsecond << random.IntN(16))
	d.Unread = err != nil || random.IntN(8) == 0 || !ds.halfClose(d, consumer, commands)
	d.ReturnNs = ds.now()
	return true
}

// halfClose closes the sending side of c, and records the replies in d. It reports whether it has
// read all replies that the node has written.
func (ds *departures) halfClose(d *departure, c *respclient.Conn, commands []queueCommand) bool {
	_ = c.Conn.(*net.TCPConn).CloseWrite() // if the connection is broken, the reads below fail too
	for _, command := range commands {
		reply, err := c.Receive()
		switch code := strings.ToLower(reply.ErrorCode()); {
		case err != nil:
			return errors.Is(err, io.EOF) && reply.Kind == 0
		case code == "unknown":
			continue
		case code != "" && !expected[code]:
			ds.storm.accuse("%q received the unexpected error %s from node %d", d.Commands, reply, d.Node)
		case code == "" && command.takes > 0:
			d.Delivered = append(d.Delivered, d.itemsIn(reply)...)
		}
		d.Unanswered -= command.takes
	}
	return true
}

// finish reads the items that are still stored, and writes the departures to the request history.
// The clients and the faults must have ended. It waits for missing items that a node may still put
// back.
func (ds *departures) finish(ctx context.Context) {
	var waited time.Duration
	for chunk := range slices.Chunk(ds.all, 200) {
		for _, d := range chunk {
			if at := ds.cluster.nodes[d.Node-1].killedAt(d.process); !at.IsZero() {
				d.KilledNs = at.Sub(ds.began).Nanoseconds()
			}
		}
		isOwed := func(d *departure) bool { return !d.Unread && d.KilledNs == 0 && len(d.Missing()) > 0 }
		ok := ds.readStored(chunk)
		for (!ok || slices.ContainsFunc(chunk, isOwed)) && waited < lastPatience && ctx.Err() == nil {
			began := time.Now()
			ctxtime.Sleep(ctx, retryMax)
			ok = ds.readStored(chunk)
			waited += time.Since(began)
		}
		if ctx.Err() != nil {
			return
		} else if !ok {
			ds.accuse("%s could not be read in the final check, after all faults had ended", chunk[0].Name)
			return
		}
		for _, d := range chunk {
			ds.out.Departure(d.Departure)
		}
	}
}

func (ds *departures) readStored(chunk []*departure) (ok bool) {
	c, err := respclient.Dial(ds.cluster.nodes[0].RESP, departureTimeout)
	if err != nil {
		return false
	}
	defer c.Close()
	var reads [][]string
	for _, d := range chunk {
		reads = append(reads, d.command(d.read))
	}
	if c.Send(reads...) != nil {
		return false
	}
	for _, d := range chunk {
		reply, err := c.Receive()
		if err != nil || reply.Kind != '*' {
			return false
		}
		d.Stored = d.itemsIn(reply)
	}
	return true
}
