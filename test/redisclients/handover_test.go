package redisclients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

const handoverClients = 8 // of each kind

// TestPlannedHandover moves the leadership of a healthy cluster, by transfers and by stops of the
// leader, while go-redis works behind Sentinel with its defaults. `make failover` runs the full
// form.
//
// `make failover ONLY=resp-wait` has 30 transfers and 15 stops, with a wait of 0 and of 20 s. The
// test fails if a job is lost or doubled, or if a client gets an error. It can fail on an
// overloaded machine, because a node waits only a second for the rest of a pipeline. So it
// runs in a part of its own, with no other test beside it.
func TestPlannedHandover(t *testing.T) {
	transfers, stops, waits := 3, 1, []string{"0"}
	if *fullFailover {
		transfers, stops, waits = 30, 15, []string{"0", "20s"}
	}
	for _, wait := range waits {
		t.Run("resp-wait="+wait, func(t *testing.T) {
			cluster, _ := startCluster(t, false, "--resp-wait", wait, "--election", "2s")
			r := startHandoverTrial(t, cluster)
			for i := range transfers {
				r.awaitProgress()
				r.transfer(cluster.Nodes[i%3]) // the request reaches leaders and followers
			}
			for range stops {
				r.awaitProgress()
				leader := cluster.WaitLeader()
				if status := leader.Stop(); status != 0 {
					t.Errorf("node %d stops with status %d", leader.ID, status)
				}
				leader.Start()
				cluster.WaitReady()
			}
			r.awaitProgress()
			r.finish()
		})
	}
}

// handoverTrial has loads that run until stop is called.
type handoverTrial struct {
	t         *testing.T
	cluster   *proc.Cluster
	http      *client.Client
	loads     []*handoverLoad
	lists     []*poppedList
	running   context.Context
	stop      func()
	goroutine sync.WaitGroup
}

// handoverLoad counts the requests of one kind of client.
type handoverLoad struct {
	name     string
	requests atomic.Int64
	longest  atomic.Int64 // the duration of the slowest request
}

// poppedList is a list whose items are the numbers from 0, pushed over HTTP and popped by go-redis.
type poppedList struct {
	name   string
	pushed atomic.Int64
	popped atomic.Int64

	mu       sync.Mutex
	received map[int]int
}

func startHandoverTrial(t *testing.T, cluster *proc.Cluster) *handoverTrial {
	r := &handoverTrial{t: t, cluster: cluster}
	r.http = must(client.New(client.Options{Endpoints: cluster.URLs()}))
	r.running, r.stop = context.WithCancel(context.Background())
	t.Cleanup(func() {
		r.stop()
		r.goroutine.Wait()
		r.http.Close()
	})
	r.startWorkers("backlog", 1000)
	r.startWorkers("empty", 1)
	r.startProducers("single", 1, 5*time.Millisecond)
	r.startProducers("pipelined", 2000, time.Second)
	return r
}

func (r *handoverTrial) connect() *redis.Client {
	options := &redis.FailoverOptions{MasterName: "drystone"}
	for _, n := range r.cluster.Nodes {
		options.SentinelAddrs = append(options.SentinelAddrs, n.RESP)
	}
	c := redis.NewFailoverClient(options)
	r.t.Cleanup(func() {
		r.stop()
		r.goroutine.Wait()
		c.Close()
	})
	return c
}

// repeat runs a request in several goroutines, with random pauses of up to maxPause.
func (r *handoverTrial) repeat(name string, goroutines int, maxPause time.Duration,
	request func(goroutine int) error,
) {
	load := &handoverLoad{name: name}
	r.loads = append(r.loads, load)
	for i := range goroutines {
		r.goroutine.Go(func() {
			for r.running.Err() == nil {
				began := time.Now()
				if err := request(i); err != nil {
					r.t.Errorf("%s: %v", name, err)
				}
				load.record(time.Since(began))
				time.Sleep(rand.N(maxPause))
			}
		})
	}
}

func (l *handoverLoad) record(took time.Duration) {
	l.requests.Add(1)
	for longest := l.longest.Load(); int64(took) > longest; longest = l.longest.Load() {
		l.longest.CompareAndSwap(longest, int64(took))
	}
}

// startWorkers pops a list that is refilled in batches. With batches of 1, the workers sleep.
func (r *handoverTrial) startWorkers(name string, batch int64) {
	list := &poppedList{name: name, received: map[int]int{}}
	r.lists = append(r.lists, list)
	r.repeat("HTTP pushes to "+name, 1, 5*time.Millisecond, func(int) error {
		first := list.pushed.Load()
		if batch > 1 && first-list.popped.Load() > 2*batch {
			return nil
		}
		var values [][]byte
		for i := range batch {
			values = append(values, strconv.AppendInt(nil, first+i, 10))
		}
		list.pushed.Add(batch)
		_, err := r.http.Push(context.Background(), name, values, client.PushOptions{})
		return err
	})
	c := r.connect()
	r.repeat("BRPOP of "+name, handoverClients, 5*time.Millisecond, func(int) error {
		popped, err := c.BRPop(context.Background(), time.Second, name).Result()
		if err == nil {
			list.receive(popped[1])
		} else if err != redis.Nil {
			return err
		}
		return nil
	})
}

func (l *poppedList) receive(item string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.received[must(strconv.Atoi(item))]++
	l.popped.Add(1)
}

// startProducers gives each producer a list of its own, whose length shows a lost or doubled push.
func (r *handoverTrial) startProducers(name string, pipelined int64, maxPause time.Duration) {
	c := r.connect()
	var lengths [handoverClients]int64
	r.repeat(name+" LPUSH", handoverClients, maxPause, func(producer int) error {
		ctx, key := context.Background(), fmt.Sprint(name, producer)
		var last *redis.IntCmd
		if pipelined == 1 {
			last = c.LPush(ctx, key, "job")
		} else if _, err := c.Pipelined(ctx, func(p redis.Pipeliner) error {
			for range pipelined {
				last = p.LPush(ctx, key, "job")
			}
			return nil
		}); err != nil {
			return err
		}
		length, err := last.Result()
		if err != nil {
			return err
		}
		stored := length - lengths[producer]
		lengths[producer] = length
		if stored != pipelined {
			return fmt.Errorf("%d pushes have stored %d jobs", pipelined, stored)
		}
		return nil
	})
}

// awaitProgress waits until each load has finished further requests.
func (r *handoverTrial) awaitProgress() {
	for _, load := range r.loads {
		goal := load.requests.Load() + 2
		pollUntil(r.t, load.name, func() bool { return load.requests.Load() >= goal })
	}
}

func (r *handoverTrial) transfer(at *proc.Node) {
	admin := must(client.New(client.Options{Endpoints: []string{at.URL()}}))
	defer admin.Close()
	if _, err := admin.TransferLeadership(r.t.Context(), 0); err != nil {
		r.t.Fatal(err)
	}
}

// finish stops the loads, and checks that each item was received once or is still in its list.
func (r *handoverTrial) finish() {
	r.stop()
	r.goroutine.Wait()
	c := r.connect()
	for _, list := range r.lists {
		for _, item := range must(c.LRange(r.t.Context(), list.name, 0, -1).Result()) {
			list.receive(item)
		}
		lost := list.pushed.Load() - int64(len(list.received))
		doubled := list.popped.Load() - int64(len(list.received))
		r.t.Logf("%s: %d jobs, %d lost, %d doubled", list.name, list.pushed.Load(), lost, doubled)
		if lost != 0 || doubled != 0 {
			r.t.Fail()
		}
	}
	for _, load := range r.loads {
		longest := time.Duration(load.longest.Load()).Round(time.Millisecond)
		r.t.Logf("%s: %d requests, the longest of %v", load.name, load.requests.Load(), longest)
	}
}
