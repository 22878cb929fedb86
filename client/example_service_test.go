package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"
	_ "time/tzdata" // for machines without a database of zones

	"github.com/drystone-store/drystone/client"
)

func ExampleClient_Repeat() {
	c, stop := withMails()
	defer stop()

	ctx, terminate := context.WithCancel(context.Background())
	report := func(_ context.Context, due time.Time, job *client.Job) error {
		fmt.Println("named by its time:", job.Unique == due.Format(time.RFC3339Nano))
		terminate()
		return nil
	}
	must(c.Repeat(ctx, "reports", client.Every(time.Second), report, client.WorkOptions{}))
	// Output: named by its time: true
}

func ExampleEvery() {
	fmt.Println(client.Every(15 * time.Minute).Next(time.Date(2027, 1, 2, 9, 20, 0, 0, time.UTC)))
	// Output: 2027-01-02 09:30:00 +0000 UTC
}

// On 28 March, the clocks in Berlin skip 2:30.
func ExampleDaily() {
	berlin, err := time.LoadLocation("Europe/Berlin")
	must(err)
	at := time.Date(2027, 3, 27, 0, 0, 0, 0, berlin)
	for range 3 {
		at = client.Daily(2, 30, berlin).Next(at)
		fmt.Println(at)
	}
	// Output:
	// 2027-03-27 02:30:00 +0100 CET
	// 2027-03-28 03:30:00 +0200 CEST
	// 2027-03-29 02:30:00 +0200 CEST
}

func ExampleJobs_EnqueueMany() {
	c, stop := withMails()
	defer stop()
	mails := client.NewJobs[Mail](c, "mails")

	// With kept names, the whole call is safe to repeat after any error.
	once := func(m Mail) client.EnqueueOptions {
		return client.EnqueueOptions{Unique: "newsletter-7-" + m.To, Keep: 24 * time.Hour}
	}
	readers := []Mail{{To: "anna"}, {To: "ben"}, {To: "anna"}}
	results, err := mails.EnqueueMany(context.Background(), readers, once)
	must(err)
	for i, r := range results {
		fmt.Println(readers[i].To, "duplicate:", r.Duplicate)
	}
	// Output:
	// anna duplicate: false
	// ben duplicate: false
	// anna duplicate: true
}

func ExampleOptionsFromEnv() {
	os.Setenv("DRYSTONE_ENDPOINTS", "db1:12380,db2:12380")
	defer os.Unsetenv("DRYSTONE_ENDPOINTS")

	options, err := client.OptionsFromEnv()
	must(err)
	c, err := client.New(options)
	must(err)
	defer c.Close()
	fmt.Println(options.Endpoints)
	// Output: [db1:12380 db2:12380]
}

// steadyLogger prints to standard output, without the attributes that differ from run to run.
func steadyLogger() *slog.Logger {
	omit := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey || a.Key == "job" || a.Key == "error" {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{ReplaceAttr: omit}))
}

func ExampleOptions_logger() {
	address, stop := oneNode()
	defer stop()
	c, err := client.New(client.Options{Endpoints: []string{address}, Logger: steadyLogger()})
	must(err)
	defer c.Close()
	ctx := context.Background()
	mails := client.NewJobs[Mail](c, "mails")

	_, err = mails.Enqueue(ctx, Mail{To: "anna"}, client.EnqueueOptions{})
	must(err)
	send := func(context.Context, Mail, *client.Job) error { return errors.New("no route") }
	must(mails.Work(ctx, send, client.WorkOptions{MaxDeliveries: 2, Backoff: -1, UntilEmpty: true}))
	// Output:
	// level=WARN msg="drystone: job error" stack=mails delivery=1
	// level=ERROR msg="drystone: job error" stack=mails delivery=2
}

// A request ID, or a trace context, travels in the job's type.
func ExampleJobs_Work_requestID() {
	c, stop := withMails()
	defer stop()
	ctx := context.Background()
	type Welcome struct {
		RequestID string `json:"request_id"`
		To        string `json:"to"`
	}
	welcomes := client.NewJobs[Welcome](c, "welcomes")

	_, err := welcomes.Enqueue(ctx, Welcome{RequestID: "r-17", To: "anna"}, client.EnqueueOptions{})
	must(err)
	send := func(ctx context.Context, w Welcome, _ *client.Job) error {
		if w.To == "" { // in an error, the ID reaches the worker's log and the dead letter
			return client.GiveUp(fmt.Errorf("request %s: the mail has no recipient", w.RequestID))
		}
		steadyLogger().InfoContext(ctx, "sent", "request_id", w.RequestID, "to", w.To)
		return nil
	}
	must(welcomes.Work(ctx, send, client.WorkOptions{UntilEmpty: true}))
	// Output: level=INFO msg=sent request_id=r-17 to=anna
}
