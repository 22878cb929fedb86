// Command relay moves the rows of the database in TEST_OUTBOX_DATABASE to the nodes in its
// arguments, until SIGTERM. The tests build it with this tree, and with that of the previous
// release.
package main

import (
	"context"
	"database/sql"
	"flag"
	"log"
	"os"
	"os/signal"
	"syscall"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/outbox"
)

func main() {
	lease := flag.Duration("lease", 0, "the lease of a batch")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	db, err := sql.Open("pgx", os.Getenv("TEST_OUTBOX_DATABASE"))
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.New(client.Options{Endpoints: flag.Args()})
	if err != nil {
		log.Fatal(err)
	}
	outbox.Relay{DB: db, Client: c, Lease: *lease}.Run(ctx)
}
