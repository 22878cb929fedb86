package client_test

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/drystone-store/drystone/client"
)

// followConfig calls apply with each value of the key, or with nil if the key is deleted.
func followConfig(ctx context.Context, c *client.Client, apply func(value []byte)) error {
	o := client.WatchOptions{Key: "config/app", Persistent: true, MaxSilence: 5 * time.Second}
	for e, err := range c.Watch(ctx, o) {
		if err != nil {
			return err // ctx has ended, or a retry cannot help
		}
		switch e.Type {
		case client.EventPut, client.EventDelete, client.EventExpire:
			apply(e.Value)
		}
	}
	return nil
}

// elect waits until this process is the leader, and then runs lead.
func elect(ctx context.Context, c *client.Client, addr string, lead func(context.Context)) error {
	lock, err := c.Lock(ctx, "leader", client.LockOptions{Label: addr})
	if err != nil {
		return err
	}
	lead(lock.Context()) // it must return when this context ends
	return lock.Unlock()
}

// observe calls route with the address of each leader, or with "" while there is none.
func observe(ctx context.Context, c *client.Client, route func(addr string)) error {
	for holder, err := range c.WatchHolder(ctx, "leader", client.WatchHolderOptions{}) {
		if err != nil {
			return err
		}
		route(holder.Label)
	}
	return nil
}

// A process follows one key from its present value on, for as long as it runs.
func ExampleClient_Watch_configuration() {
	c, stop := withMails()
	defer stop()
	ctx, cancel := context.WithCancel(context.Background())
	put := func(key, value string) {
		_, err := c.Put(ctx, key, []byte(value), client.PutOptions{})
		must(err)
	}
	put("config/app", "workers=4")

	values := make(chan []byte, 1)
	var following sync.WaitGroup
	following.Go(func() { _ = followConfig(ctx, c, func(value []byte) { values <- value }) })
	defer following.Wait()
	defer cancel()

	fmt.Printf("%s\n", <-values)
	put("config/app2", "another key")
	put("config/app", "workers=8")
	fmt.Printf("%s\n", <-values)
	// Output:
	// workers=4
	// workers=8
}

// An observer sees a leader come and go.
func ExampleClient_WatchHolder() {
	c, stop := withMails()
	defer stop()
	ctx, cancel := context.WithCancel(context.Background())

	leaders := make(chan string, 1)
	var observing sync.WaitGroup
	observing.Go(func() { _ = observe(ctx, c, func(addr string) { leaders <- addr }) })
	defer observing.Wait()
	defer cancel()

	fmt.Printf("leader: %q\n", <-leaders)
	must(elect(ctx, c, "10.0.0.7:8080", func(context.Context) {
		fmt.Printf("leader: %q\n", <-leaders)
	}))
	fmt.Printf("leader: %q\n", <-leaders)
	// Output:
	// leader: ""
	// leader: "10.0.0.7:8080"
	// leader: ""
}
