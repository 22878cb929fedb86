// Command pipeline runs an order through four jobs: the charge, then the invoice and the stock side
// by side, and then the mail. It exits when the mail is sent. docs/guides/pipelines.md explains it.
//
//	go run . 4711
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"

	"github.com/drystone-store/drystone/client"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: pipeline ORDER")
	}
	if err := run(Order{ID: os.Args[1], Trace: rand.Text()}); err != nil {
		log.Fatal(err)
	}
}

func run(order Order) error {
	options, err := client.OptionsFromEnv()
	if err != nil {
		return err
	}
	options.Wrap = logRun
	c, err := client.New(options)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	p := newPipeline(c, func(text string) error {
		defer stop()
		_, err := fmt.Println("mail:", text)
		return err
	})
	if err := p.Place(ctx, order); err != nil {
		return err
	}
	if mail, _ := p.mails.Get(ctx, order.ID); mail.State == client.JobDone {
		return errors.New("this order is already finished; choose another number")
	}
	return p.Work(ctx)
}
