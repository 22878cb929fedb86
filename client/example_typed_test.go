package client_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/client"
)

type Mail struct {
	To string `json:"to"`
}

func ExampleJobs_Enqueue_delayed() {
	c, stop := withMails()
	defer stop()
	ctx := context.Background()
	mails := client.NewJobs[Mail](c, "mails")

	_, err := mails.Enqueue(ctx, Mail{To: "anna"}, client.EnqueueOptions{Delay: time.Hour})
	must(err)

	delayed, err := c.ListDelayed(ctx, mails.Stack(), client.ListDelayedOptions{})
	must(err)
	fmt.Printf("%s is due in %v\n", delayed.Items[0].Value, delayed.Items[0].DueIn.Round(time.Hour))
	// Output: {"to":"anna"} is due in 1h0m0s
}

func ExampleJobs_Get() {
	c, stop := withMails()
	defer stop()
	ctx := context.Background()
	mails := client.NewJobs[Mail](c, "mails")

	_, err := mails.Get(ctx, "welcome-anna")
	fmt.Println(errors.Is(err, client.ErrNoSuchJob))

	_, err = mails.Enqueue(ctx, Mail{To: "anna"}, client.EnqueueOptions{Unique: "welcome-anna"})
	must(err)
	job, err := mails.Get(ctx, "welcome-anna")
	must(err)
	fmt.Println(job.State)
	// Output:
	// true
	// waiting
}

func ExampleJobs_Cancel() {
	c, stop := withMails()
	defer stop()
	ctx := context.Background()
	mails := client.NewJobs[Mail](c, "mails")

	o := client.EnqueueOptions{Delay: 24 * time.Hour, Unique: "remind-anna"}
	_, err := mails.Enqueue(ctx, Mail{To: "anna"}, o)
	must(err)
	for range 2 {
		cancelled, err := mails.Cancel(ctx, "remind-anna")
		must(err)
		fmt.Println("cancelled:", cancelled)
	}
	// Output:
	// cancelled: true
	// cancelled: false
}

func ExampleJobs_Work_gracefulStop() {
	c, stop := withMails(`{"to":"anna"}`, `{"to":"ben"}`)
	defer stop()
	mails := client.NewJobs[Mail](c, "mails")

	// A program gets this context from signal.NotifyContext.
	stopping, terminate := context.WithCancel(context.Background())
	send := func(ctx context.Context, m Mail, _ *client.Job) error {
		terminate() // the running job finishes, and the next one stays in the queue
		fmt.Println("sent to", m.To)
		return ctx.Err()
	}
	must(mails.Work(stopping, send, client.WorkOptions{StopTimeout: 20 * time.Second}))
	// Output: sent to anna
}

func ExampleJobs_Work_rateLimit() {
	c, stop := withMails(`{"to":"anna"}`)
	defer stop()
	mails := client.NewJobs[Mail](c, "mails")

	refusals := 3
	send := func(_ context.Context, m Mail, job *client.Job) error {
		if refusals > 0 {
			refusals--
			return client.RetryAfter(10*time.Millisecond, client.ErrReturnJob) // does not count
		}
		fmt.Printf("sent to %s, delivery %d\n", m.To, job.Deliveries)
		return nil
	}
	must(mails.Work(context.Background(), send, client.WorkOptions{UntilEmpty: true}))
	// Output: sent to anna, delivery 1
}

// After you have fixed the cause of a failure, put the dead letters back into their queue.
func ExampleClient_RequeueAll() {
	c, stop := withMails(`{"to":"anna"}`)
	defer stop()
	ctx := context.Background()
	mails := client.NewJobs[Mail](c, "mails")

	broken := func(context.Context, Mail, *client.Job) error {
		return client.GiveUp(errors.New("the template is missing"))
	}
	must(mails.Work(ctx, broken, client.WorkOptions{UntilEmpty: true}))

	r, err := c.RequeueAll(ctx, mails.Stack(), client.RequeueOptions{})
	must(err)
	fmt.Println("requeued:", r.Moved)
	// Output: requeued: 1
}

// A test can call a job's function directly, without a store, and examine its error.
func ExampleIsGiveUp() {
	send := func(_ context.Context, m Mail, _ *client.Job) error {
		if m.To == "" {
			return client.GiveUp(errors.New("the mail has no recipient"))
		}
		return client.RetryAfter(time.Minute, errors.New("the mailbox is full"))
	}
	for _, m := range []Mail{{}, {To: "anna"}} {
		err := send(context.Background(), m, &client.Job{Deliveries: 1})
		delay, isRetry := client.RetryDelay(err)
		fmt.Println(client.IsGiveUp(err), isRetry, delay)
	}
	// Output:
	// true false 0s
	// false true 1m0s
}
