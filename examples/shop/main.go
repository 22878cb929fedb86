// Command shop shows the background jobs of a small shop: a receipt once for each order, a reminder
// that a payment cancels, and a nightly report. It uses the cluster in DRYSTONE_ENDPOINTS, or else
// that of `drystone dev`.
//
//	shop work               runs the jobs, on any number of hosts, until Ctrl-C or SIGTERM
//	shop place ID EMAIL     places an order
//	shop pay ID EMAIL       pays it
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/drystone-store/drystone/client"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(args []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	options, err := client.OptionsFromEnv()
	if err != nil {
		return err
	}
	options.Logger = slog.Default()
	c, err := client.New(options)
	if err != nil {
		return err
	}
	defer c.Close()
	shop := NewShop(c, printMail)

	switch {
	case len(args) == 1 && args[0] == "work":
		return shop.Work(ctx)
	case len(args) == 3 && args[0] == "place":
		return shop.Place(ctx, Order{ID: args[1], Email: args[2]})
	case len(args) == 3 && args[0] == "pay":
		return shop.Pay(ctx, Order{ID: args[1], Email: args[2]})
	}
	return errors.New("usage: shop work | shop place ID EMAIL | shop pay ID EMAIL")
}

func printMail(_ context.Context, to, subject string) error {
	_, err := fmt.Printf("mail to %q: %q\n", to, subject)
	return err
}
