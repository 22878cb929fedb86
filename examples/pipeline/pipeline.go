package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/drystone-store/drystone/client"
)

// Order is the value of each job of the pipeline.
type Order struct {
	ID    string `json:"id"`
	Trace string `json:"trace"` // the trace ID of the request that placed the order
}

// Pipeline has a queue for each step.
type Pipeline struct {
	charges, invoices, stock, mails *client.Jobs[Order]

	sendMail func(text string) error
}

func newPipeline(c *client.Client, sendMail func(text string) error) *Pipeline {
	return &Pipeline{
		charges:  client.NewJobs[Order](c, "charges"),
		invoices: client.NewJobs[Order](c, "invoices"),
		stock:    client.NewJobs[Order](c, "stock"),
		mails:    client.NewJobs[Order](c, "order-mails"),
		sendMail: sendMail,
	}
}

// named gives each job of an order the order's ID as its name.
func named(o Order) client.EnqueueOptions {
	return client.EnqueueOptions{Unique: o.ID, Keep: 7 * 24 * time.Hour}
}

func (p *Pipeline) charge(_ context.Context, o Order, job *client.Job) error {
	payment := "pay-" + o.ID // from your payment provider
	return errors.Join(job.SetResult(payment),
		p.invoices.EnqueueOnAck(job, o, named(o)),
		p.stock.EnqueueOnAck(job, o, named(o)))
}

// Place starts the pipeline. After an error, it is safe to call it again.
func (p *Pipeline) Place(ctx context.Context, o Order) error {
	if _, err := p.mails.EnqueueWhen(ctx, []string{"invoice", "stock"}, o, named(o)); err != nil {
		return err
	}
	_, err := p.charges.Enqueue(ctx, o, named(o))
	return err
}

func (p *Pipeline) writeInvoice(_ context.Context, o Order, job *client.Job) error {
	return errors.Join(job.SetResult("INV-"+o.ID), p.mails.Arrive(job, o.ID, "invoice"))
}

func (p *Pipeline) mail(ctx context.Context, o Order, _ *client.Job) error {
	var invoice string
	if err := p.invoices.Result(ctx, o.ID, &invoice); err != nil {
		return err
	}
	return p.sendMail(fmt.Sprintf("order %s is on its way, with invoice %s", o.ID, invoice))
}

func (p *Pipeline) reserveStock(_ context.Context, o Order, job *client.Job) error {
	return p.mails.Arrive(job, o.ID, "stock")
}

// Work runs all steps until ctx ends, or until one worker fails. Any number of hosts may call it.
func (p *Pipeline) Work(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	o := client.WorkOptions{Concurrency: 10, History: 24 * time.Hour, StopTimeout: 20 * time.Second}
	ended := make(chan error)
	go func() { ended <- p.charges.Work(ctx, p.charge, o) }()
	go func() { ended <- p.invoices.Work(ctx, p.writeInvoice, o) }()
	go func() { ended <- p.stock.Work(ctx, p.reserveStock, o) }()
	go func() { ended <- p.mails.Work(ctx, p.mail, o) }()
	first := <-ended
	stop()
	return errors.Join(first, <-ended, <-ended, <-ended)
}

// logRun is the client's Options.Wrap.
func logRun(ctx context.Context, job *client.Job, run func(context.Context) error) error {
	var o Order
	_ = json.Unmarshal(job.Value, &o) // run reports a job that does not decode
	began := time.Now()
	err := run(ctx)
	slog.Info("job ended", "stack", job.Stack, "order", job.Unique, "trace", o.Trace,
		"duration", time.Since(began), "error", err)
	return err
}
