package client_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/client"
)

// withMails returns a client of a new cluster that has these jobs in the stack "mails".
func withMails(jobs ...string) (c *client.Client, stop func()) {
	address, stopNode := oneNode()
	c, err := client.New(client.Options{Endpoints: []string{address}})
	must(err)
	for _, job := range jobs {
		_, err := c.Push(context.Background(), "mails", [][]byte{[]byte(job)}, client.PushOptions{})
		must(err)
	}
	return c, func() {
		c.Close()
		stopNode()
	}
}

func ExampleClient_Work() {
	c, stop := withMails("to anna", "to ben")
	defer stop()

	send := func(ctx context.Context, job *client.Job) error {
		fmt.Printf("sending %s\n", job.Value)
		return nil // after an error or a panic, the job is retried with backoff
	}
	must(c.Work(context.Background(), []string{"mails"}, send, client.WorkOptions{UntilEmpty: true}))
	// Output:
	// sending to anna
	// sending to ben
}

func ExampleClient_PushUnique() {
	c, stop := withMails()
	defer stop()
	ctx := context.Background()

	o := client.UniqueOptions{Keep: 24 * time.Hour} // the name stays taken after the job is done
	for range 2 {
		r, err := c.PushUnique(ctx, "mails", "receipt-17", []byte("order 17"), o)
		must(err)
		fmt.Println("duplicate:", r.Duplicate)
	}
	job, err := c.GetJob(ctx, "mails", "receipt-17", client.ReadOptions{})
	must(err)
	fmt.Println(job.State)
	// Output:
	// duplicate: false
	// duplicate: true
	// waiting
}

func ExampleEnqueueOptions_group() {
	c, stop := withMails()
	defer stop()
	ctx := context.Background()

	type Mail struct{ Customer, To string }
	mails := client.NewJobs[Mail](c, "mails")
	for _, m := range []Mail{{"acme", "anna"}, {"acme", "ben"}, {"acme", "cleo"}, {"tiny", "dan"}} {
		_, err := mails.Enqueue(ctx, m, client.EnqueueOptions{Group: m.Customer})
		must(err)
	}
	largest, err := c.ListGroups(ctx, "mails", client.ListGroupsOptions{Largest: true})
	must(err)
	fmt.Println(largest.Groups[0].Name, "has", largest.Groups[0].Waiting, "waiting jobs")

	send := func(ctx context.Context, m Mail, job *client.Job) error {
		fmt.Println(m.Customer, "writes to", m.To)
		return nil
	}
	must(mails.Work(ctx, send, client.WorkOptions{UntilEmpty: true}))
	// Output:
	// acme has 3 waiting jobs
	// acme writes to anna
	// tiny writes to dan
	// acme writes to ben
	// acme writes to cleo
}

func ExampleGiveUp() {
	c, stop := withMails("to nobody")
	defer stop()
	ctx := context.Background()

	send := func(ctx context.Context, job *client.Job) error {
		return client.GiveUp(errors.New("no such mailbox")) // a retry cannot help
	}
	must(c.Work(ctx, []string{"mails"}, send, client.WorkOptions{UntilEmpty: true}))

	dead, err := c.ListDead(ctx, "mails", client.ListDeadOptions{})
	must(err)
	for _, d := range dead.Items {
		fmt.Printf("%s, delivery %d: %s\n", d.Value, d.Deliveries, d.Error)
	}
	// Output: to nobody, delivery 1: no such mailbox
}

func ExampleRetryAfter() {
	c, stop := withMails("to anna")
	defer stop()

	send := func(ctx context.Context, job *client.Job) error {
		if job.Deliveries == 1 {
			return client.RetryAfter(20*time.Millisecond, errors.New("rate limit exceeded"))
		}
		fmt.Printf("sending %s, delivery %d\n", job.Value, job.Deliveries)
		return nil
	}
	must(c.Work(context.Background(), []string{"mails"}, send, client.WorkOptions{UntilEmpty: true}))
	// Output: sending to anna, delivery 2
}

func ExampleClient_Lock() {
	address, stop := oneNode()
	defer stop()
	c, err := client.New(client.Options{Endpoints: []string{address}})
	must(err)
	defer c.Close()

	lock, err := c.Lock(context.Background(), "migrate", client.LockOptions{})
	must(err)
	// The lock's context ends before the lock can expire. The condition also rejects the write of a
	// holder that was paused for longer; for another system, send lock.Token.
	r, err := c.Txn(lock.Context(), client.Txn{
		If:   []client.Fields{{"key": "migrate", "value": lock.Value}},
		Then: []client.Fields{{"do": "put", "key": "schema-version", "value": "17"}},
	}, client.WriteOptions{})
	must(err)
	fmt.Println("written:", r.Succeeded)
	must(lock.Unlock())
	// Output: written: true
}
