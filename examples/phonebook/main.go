// Command phonebook is a replicated map from names to numbers, built like a typical program on
// hashicorp/raft: its nodes have names, the cluster adds them when they are up, and one port serves
// both the HTTP API and the peers. docs/guides/hashicorp.md explains it.
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/drystone-store/drystone"
)

type config struct {
	name      string
	dir       string
	certs     string // the directory that `drystone cert init` has written
	bootstrap bool   // form a new cluster, unless dir belongs to one
	log       *slog.Logger
}

func main() {
	c := config{log: slog.Default()}
	flag.StringVar(&c.name, "name", "", "name of this node")
	flag.StringVar(&c.dir, "dir", "", "data directory")
	flag.StringVar(&c.certs, "certs", "certs", "directory from 'drystone cert init'")
	flag.BoolVar(&c.bootstrap, "bootstrap", false, "form a new cluster; otherwise wait to be added")
	address := flag.String("listen", "127.0.0.1:8001", "address of the API and the peers")
	flag.Parse()
	if c.name == "" || c.dir == "" {
		log.Fatal("phonebook needs -name and -dir")
	}

	port, err := net.Listen("tcp", *address)
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, c, port); err != nil {
		log.Fatal(err)
	}
}

// run runs a node on the port, until ctx ends or the node stops.
func run(ctx context.Context, c config, port net.Listener) error {
	defer port.Close()
	peers := newPeerListener(port.Addr())
	options := drystone.Options{
		Name: c.name, Dir: c.dir, Log: c.log,
		Listener: peers, Dial: dialPeer, Advertise: port.Addr().String(),
		Flags: []string{"--certs", c.certs},
	}
	if c.bootstrap {
		options.Cluster = []string{options.Advertise}
	} else {
		options.Join = true // without Cluster, the node waits for AddMember
	}
	commands, err := drystone.OpenLog(options)
	if err != nil {
		return err
	}
	defer commands.Close()

	b := &book{numbers: map[string]string{}}
	commands.UseFreeze()
	go b.follow(commands)

	routes := newRoutes(b, commands)
	routes.Handle("GET "+peerPath, peers)
	server := &http.Server{Handler: routes, ReadHeaderTimeout: 10 * time.Second}
	defer server.Close()

	failed := make(chan error, 2)
	go func() { failed <- server.Serve(port) }()
	go func() { failed <- errors.Join(errors.New("the node has stopped"), commands.Node().Wait()) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		return commands.Close() // a leader first transfers its leadership, which needs the port
	}
}
