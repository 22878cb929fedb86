package client_test

import (
	"context"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/client"
)

type Receipt struct{ Order int }

func sendReceipts(ctx context.Context, c *client.Client) error {
	receipts := client.NewJobs[Receipt](c, "receipts")
	once := client.EnqueueOptions{Unique: "order-17", Keep: 24 * time.Hour}
	if _, err := receipts.Enqueue(ctx, Receipt{Order: 17}, once); err != nil {
		return err
	}
	return receipts.Work(ctx, func(ctx context.Context, r Receipt, _ *client.Job) error {
		return mailReceipt(ctx, r.Order) // after an error or a crash, the job is retried
	}, client.WorkOptions{UntilEmpty: true})
}

func mailReceipt(_ context.Context, order int) error {
	_, err := fmt.Println("receipt for order", order)
	return err
}

// The name of the job is kept for a day, so the second call mails nothing.
func ExampleJobs() {
	c, stop := withMails()
	defer stop()
	for range 2 {
		must(sendReceipts(context.Background(), c))
	}
	// Output: receipt for order 17
}
