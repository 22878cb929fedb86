package drystone_test

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
)

// Counter is the state of a service. Every node has a copy.
type Counter struct{ N int }

func (c *Counter) Add(_ *drystone.Context, by int) (int, error) {
	c.N += by
	return c.N, nil
}

func (c *Counter) Get(*drystone.Context, drystone.None) (int, error) { return c.N, nil }

var (
	counter = drystone.New[Counter]("counter")
	add     = drystone.Write(counter, "add", (*Counter).Add)
	get     = drystone.Read(counter, "get", (*Counter).Get)
)

// must stands for a program's handling of errors.
func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// A service is a Go type and its methods. Here three nodes run in one process; usually each has its
// own, and a fixed address in Cluster in place of a Listener.
func Example() {
	ctx := context.Background()
	dir := must(os.MkdirTemp("", "counter"))
	defer os.RemoveAll(dir)

	var listeners []net.Listener
	var addresses []string
	for range 3 {
		l := must(net.Listen("tcp", "127.0.0.1:0"))
		listeners = append(listeners, l)
		addresses = append(addresses, l.Addr().String())
	}
	var nodes []*drystone.Node
	for i, l := range listeners {
		node := must(counter.Start(drystone.Options{
			ID: uint64(i + 1), Dir: filepath.Join(dir, fmt.Sprint(i+1)), Cluster: addresses, Listener: l,
		}))
		defer node.Close()
		nodes = append(nodes, node)
	}

	// Any node takes a write, and a read at any other sees it.
	fmt.Println(must(add.Call(ctx, nodes[0], 5)))
	fmt.Println(must(get.Call(ctx, nodes[1], nil)))

	// A retry with the same idempotency key gets the first result, at any node.
	once := client.CallOptions{WriteOptions: client.WriteOptions{Key: "order-17"}}
	fmt.Println(must(add.Call(ctx, nodes[1].With(once), 2)))
	fmt.Println(must(add.Call(ctx, nodes[2].With(once), 2)))

	// Output:
	// 5
	// 5
	// 7
	// 7
}

// A non-voter gets all the data and serves reads, but never votes or leads. So it may be slow or
// far away without delaying a write.
func ExampleOptions_readReplica() {
	ctx := context.Background()
	dir := must(os.MkdirTemp("", "counter"))
	defer os.RemoveAll(dir)

	l := must(net.Listen("tcp", "127.0.0.1:0"))
	voters := []string{l.Addr().String()}
	voter := must(counter.Start(drystone.Options{
		Name: "home", Dir: filepath.Join(dir, "home"), Cluster: voters, Listener: l,
	}))
	defer voter.Close()
	must(add.Call(ctx, voter, 5))

	replica := must(counter.Start(drystone.Options{
		Name: "abroad", Dir: filepath.Join(dir, "abroad"), Cluster: voters, Join: true, NonVoter: true,
		Listener: must(net.Listen("tcp", "127.0.0.1:0")),
	}))
	defer replica.Close()
	for replica.Status().Health != "ok" {
		time.Sleep(10 * time.Millisecond)
	}

	fmt.Println(must(get.Call(ctx, replica, nil)))
	for _, m := range must(replica.Members(ctx)).Members {
		fmt.Println(m.Name, m.NonVoter)
	}

	// Output:
	// 5
	// home false
	// abroad true
}
