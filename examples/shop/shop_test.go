package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/drystonetest/storetest"
)

var order = Order{ID: "17", Email: "anna@example.com"}

const receipt = "Your receipt for order 17"

// outbox records the subjects of the mails, after it has refused so many at its rate limit.
type outbox struct {
	mu       sync.Mutex
	refusals int
	subjects []string
	reports  []string // are apart, because any night brings one
}

func (o *outbox) send(_ context.Context, _, subject string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if strings.HasPrefix(subject, "Report") {
		o.reports = append(o.reports, subject)
		return nil
	}
	if o.refusals > 0 {
		o.refusals--
		return ErrRateLimited
	}
	o.subjects = append(o.subjects, subject)
	return nil
}

// want waits for the jobs that are due, and compares all mails to customers so far.
func (o *outbox) want(t *testing.T, store *storetest.Store, subjects ...string) {
	t.Helper()
	store.WaitIdle()
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Equal(o.subjects, subjects) {
		t.Fatalf("sent %q, want %q", o.subjects, subjects)
	}
}

// startHost runs a shop's workers until the test ends. It returns when all three are ready.
func startHost(t *testing.T, store *storetest.Store, mailer Mailer) *Shop {
	shop := NewShop(store.Client(), mailer)
	var ready sync.WaitGroup
	ready.Add(3)
	shop.onReady = ready.Done
	stopped := make(chan error)
	go func() { stopped <- shop.Work(t.Context()) }()
	t.Cleanup(func() { check(t, <-stopped) })
	ready.Wait()
	return shop
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestReceiptIsSentOnce(t *testing.T) {
	t.Parallel()
	store, mails := storetest.New(t), &outbox{}
	shop := startHost(t, store, mails.send)
	for range 3 {
		check(t, shop.Pay(t.Context(), order))
		mails.want(t, store, receipt)
		store.Advance(day)
	}
}

func TestReminderComesAfterADay(t *testing.T) {
	t.Parallel()
	store, mails := storetest.New(t), &outbox{}
	check(t, startHost(t, store, mails.send).Place(t.Context(), order))
	store.Advance(23 * time.Hour)
	mails.want(t, store)
	store.Advance(time.Hour)
	mails.want(t, store, "Please pay order 17")
}

func TestPaymentCancelsTheReminder(t *testing.T) {
	t.Parallel()
	store, mails := storetest.New(t), &outbox{}
	shop := startHost(t, store, mails.send)
	check(t, shop.Place(t.Context(), order))
	check(t, shop.Pay(t.Context(), order))
	mails.want(t, store, receipt)
	if job, err := shop.reminders.Get(t.Context(), order.ID); !errors.Is(err, client.ErrNoSuchJob) {
		t.Errorf("the reminder is %q, %v; want none", job.State, err)
	}
}

func TestPaymentStopsAReminderThatIsDue(t *testing.T) {
	t.Parallel()
	store, mails := storetest.New(t), &outbox{}
	withoutWorkers := NewShop(store.Client(), nil)
	check(t, withoutWorkers.Place(t.Context(), order))
	store.Advance(2 * day)
	check(t, withoutWorkers.Pay(t.Context(), order))
	startHost(t, store, mails.send)
	mails.want(t, store, receipt)
}

func TestReportIsSentOnceANightByThreeHosts(t *testing.T) {
	t.Parallel()
	store, mails := storetest.New(t), &outbox{}
	noon := store.Now().UTC().Truncate(day).Add(36 * time.Hour)
	store.Advance(noon.Sub(store.Now())) // so that no real midnight passes during the test
	for range 3 {
		startHost(t, store, mails.send)
	}
	var reports []string
	for range 7 {
		store.Advance(day)
		reports = append(reports, "Report of "+store.Now().UTC().Format(time.DateOnly))
		mails.want(t, store)
		if !slices.Equal(mails.reports, reports) {
			t.Fatalf("sent %q, want %q", mails.reports, reports)
		}
	}
}

func TestRateLimitUsesUpNoAttempts(t *testing.T) {
	t.Parallel()
	const minutes = 2 * client.DefaultMaxDeliveries
	store, mails := storetest.New(t), &outbox{refusals: minutes}
	check(t, startHost(t, store, mails.send).Pay(t.Context(), order))
	for range minutes {
		mails.want(t, store)
		store.Advance(time.Minute)
	}
	mails.want(t, store, receipt)
}

func TestStopLetsTheRunningJobFinish(t *testing.T) {
	t.Parallel()
	store := storetest.New(t)
	ctx, terminate := context.WithCancel(t.Context())
	defer terminate()
	shop := NewShop(store.Client(), func(ctx context.Context, _, _ string) error {
		terminate()
		return ctx.Err()
	})
	check(t, shop.Pay(ctx, order))
	check(t, shop.Work(ctx))
	if job, err := shop.receipts.Get(t.Context(), order.ID); job.State != client.JobDone {
		t.Errorf("the receipt is %q, %v; want done", job.State, err)
	}
}

// A job's function needs no store.
func TestOrderWithoutEmailIsGivenUp(t *testing.T) {
	err := new(Shop).sendReceipt(t.Context(), Order{ID: "17"}, &client.Job{})
	if !client.IsGiveUp(err) {
		t.Errorf("got %v, want GiveUp", err)
	}
}
