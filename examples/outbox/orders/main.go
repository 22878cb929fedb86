// Command orders is a service that stores each order in PostgreSQL, and sends its receipt as a job.
// The order and its job commit together. Run any number of copies:
//
//	DATABASE_URL=postgres://localhost/shop DRYSTONE_ENDPOINTS=localhost:12380 go run ./orders
//	curl -d email=anna@example.com localhost:8080/orders
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/outbox"
)

// ordersTable creates the table. It takes a lock, because IF NOT EXISTS alone fails when two copies
// of the service start at once.
const ordersTable = `SELECT pg_advisory_xact_lock(1);
	CREATE TABLE IF NOT EXISTS orders (id bigserial PRIMARY KEY, email text)`

type receipt struct {
	Order int64
	Email string
}

type service struct {
	pool     *pgxpool.Pool
	receipts *client.Jobs[receipt]
}

func main() {
	address := flag.String("listen", "localhost:8080", "the address of the HTTP server")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *address)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, address string) error {
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer pool.Close()
	for _, statement := range []string{outbox.Schema, ordersTable} {
		if _, err := pool.Exec(ctx, statement); err != nil {
			return fmt.Errorf("cannot create the tables in DATABASE_URL: %w", err)
		}
	}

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
	s := service{pool, client.NewJobs[receipt](c, "receipts")}

	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /orders", s.placeOrder)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}

	ctx, stopRelay := context.WithCancel(ctx)
	var background sync.WaitGroup
	background.Go(func() { outbox.Relay{DB: stdlib.OpenDBFromPool(pool), Client: c}.Run(ctx) })
	background.Go(func() { slog.Info("the HTTP server has stopped", "cause", server.Serve(listener)) })
	defer background.Wait()
	defer stopRelay() // also if the worker has failed
	defer server.Close()
	return s.receipts.Work(ctx, sendReceipt, client.WorkOptions{StopTimeout: 10 * time.Second})
}

func (s service) placeOrder(w http.ResponseWriter, r *http.Request) {
	ctx, job := r.Context(), receipt{Email: r.FormValue("email")}
	err := pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		const insert = `INSERT INTO orders (email) VALUES ($1) RETURNING id`
		if err := tx.QueryRow(ctx, insert, job.Email).Scan(&job.Order); err != nil {
			return err
		}
		return outbox.Enqueue(ctx, tx.Exec, s.receipts, job, client.EnqueueOptions{})
	})
	if err != nil {
		slog.ErrorContext(ctx, "cannot place an order", "error", err)
		http.Error(w, "The order may not have been placed. Check your orders before you try again.",
			http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintf(w, "order %d\n", job.Order)
}

func sendReceipt(_ context.Context, r receipt, _ *client.Job) error {
	fmt.Printf("sending the receipt of order %d to %q\n", r.Order, r.Email)
	return nil
}
