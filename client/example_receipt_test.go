package client_test

import (
	"context"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/client"
)

type Receipt struct{ Payment string }

// pay enqueues one receipt, however often a payment's random ID is reported in a day.
func pay(ctx context.Context, c *client.Client, id string) error {
	once := client.EnqueueOptions{Unique: id, Keep: 24 * time.Hour}
	_, err := client.NewJobs[Receipt](c, "receipts").Enqueue(ctx, Receipt{id}, once)
	return err
}

// work runs on any number of hosts, until ctx ends.
func work(ctx context.Context, c *client.Client) error {
	send := func(ctx context.Context, r Receipt, _ *client.Job) error {
		return mailReceipt(ctx, r.Payment) // after an error or a crash, the job is retried
	}
	o := client.WorkOptions{Concurrency: 10, StopTimeout: 20 * time.Second}
	return client.NewJobs[Receipt](c, "receipts").Work(ctx, send, o)
}

var mailReceipt func(ctx context.Context, payment string) error

// The name of the job is kept for a day, so the second payment mails nothing.
func ExampleJobs() {
	c, stop := withMails()
	defer stop()
	ctx, terminate := context.WithCancel(context.Background())
	defer terminate()
	mailReceipt = func(_ context.Context, payment string) error {
		fmt.Println("receipt for", payment)
		terminate()
		return nil
	}
	must(pay(ctx, c, "pay_8f3Kq2Zx"))
	must(pay(ctx, c, "pay_8f3Kq2Zx"))
	must(work(ctx, c))

	left, err := c.Size(context.Background(), "receipts", client.ReadOptions{})
	must(err)
	fmt.Println("jobs left:", left)
	// Output:
	// receipt for pay_8f3Kq2Zx
	// jobs left: 0
}
