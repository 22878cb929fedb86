package main

import (
	"context"
	"errors"
	"fmt"
	"time"
	_ "time/tzdata" // for hosts without a database of time zones

	"golang.org/x/sync/errgroup"

	"github.com/drystone-store/drystone/client"
)

const day = 24 * time.Hour

// Order is the payload of a receipt job, and of a reminder job.
type Order struct {
	ID    string `json:"id"`
	Email string `json:"email"`
}

// Mailer sends a mail. A job can run twice, so its provider should deduplicate by subject.
type Mailer func(ctx context.Context, to, subject string) error

// ErrRateLimited is the error of a Mailer that has used up its quota for this minute.
var ErrRateLimited = errors.New("too many mails")

// Shop has one queue for each kind of job.
type Shop struct {
	receipts, reminders *client.Jobs[Order]
	client              *client.Client
	mailer              Mailer
	onReady             func() // each worker's WorkOptions.OnReady; may be nil
}

// NewShop returns a shop. Any number of hosts can have one on the same cluster.
func NewShop(c *client.Client, mailer Mailer) *Shop {
	return &Shop{
		receipts:  client.NewJobs[Order](c, "receipts"),
		reminders: client.NewJobs[Order](c, "reminders"),
		client:    c,
		mailer:    mailer,
	}
}

// Place reminds the customer of each order after a day, unless it is paid by then.
func (s *Shop) Place(ctx context.Context, orders ...Order) error {
	_, err := s.reminders.EnqueueMany(ctx, orders, func(o Order) client.EnqueueOptions {
		return client.EnqueueOptions{Unique: o.ID, Delay: day}
	})
	return err
}

// Pay sends one receipt, however often the payment is reported in 30 days, and cancels the
// reminder.
func (s *Shop) Pay(ctx context.Context, o Order) error {
	once := client.EnqueueOptions{Unique: o.ID, Keep: 30 * day}
	if _, err := s.receipts.Enqueue(ctx, o, once); err != nil {
		return err
	}
	_, err := s.reminders.Cancel(ctx, o.ID)
	return err
}

// Work runs the jobs until ctx ends. It then gives the running jobs 20 seconds to finish.
func (s *Shop) Work(ctx context.Context) error {
	workers, ctx := errgroup.WithContext(ctx)
	o := client.WorkOptions{Concurrency: 4, StopTimeout: 20 * time.Second, OnReady: s.onReady}
	workers.Go(func() error { return s.receipts.Work(ctx, s.sendReceipt, o) })
	workers.Go(func() error { return s.reminders.Work(ctx, s.sendReminder, o) })
	workers.Go(func() error { return s.repeatReport(ctx, o) })
	return workers.Wait()
}

func (s *Shop) sendReceipt(ctx context.Context, o Order, _ *client.Job) error {
	return s.send(ctx, o.Email, "Your receipt for order "+o.ID)
}

// sendReminder checks for a payment, because Cancel misses a job that is already due.
func (s *Shop) sendReminder(ctx context.Context, o Order, _ *client.Job) error {
	if _, err := s.receipts.Get(ctx, o.ID); !errors.Is(err, client.ErrNoSuchJob) {
		return err // nil if the order has a receipt
	}
	return s.send(ctx, o.Email, "Please pay order "+o.ID)
}

func (s *Shop) repeatReport(ctx context.Context, o client.WorkOptions) error {
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		return err
	}
	report := func(ctx context.Context, due time.Time, _ *client.Job) error {
		return s.send(ctx, "owner@example.com", "Report of "+due.In(zone).Format(time.DateOnly))
	}
	return s.client.Repeat(ctx, "reports", client.Daily(0, 0, zone), report, o)
}

// send sends a mail. Its error tells the worker whether to retry the job, and when.
func (s *Shop) send(ctx context.Context, to, subject string) error {
	if to == "" {
		return client.GiveUp(fmt.Errorf("%q has no recipient", subject))
	}
	err := s.mailer(ctx, to, subject)
	if errors.Is(err, ErrRateLimited) {
		return client.RetryAfter(time.Minute, client.ErrReturnJob) // does not use up an attempt
	}
	return err
}
