// Command relay moves the rows of the database in TEST_OUTBOX_DATABASE to the nodes in its
// arguments, until SIGTERM. The tests build it with this tree, and with that of the previous
// release.
package main

import (
	"context"
	"database/sql"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/outbox"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	db, err := sql.Open("pgx", os.Getenv("TEST_OUTBOX_DATABASE"))
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.New(client.Options{Endpoints: os.Args[1:]})
	if err != nil {
		log.Fatal(err)
	}
	outbox.Relay{DB: db, Client: c, Lease: 2 * time.Second}.Run(ctx)
}
