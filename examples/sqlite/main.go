// Command sqlite counts visits in a replicated SQLite database. POST /visits/PAGE adds one, and GET
// reads the count.
package main

import (
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/drystone-store/drystone"
)

func main() {
	o := drystone.Options{Log: slog.Default()}
	flag.Uint64Var(&o.ID, "id", 1, "ID of this node, starting at 1")
	address := flag.String("http", "127.0.0.1:8001", "HTTP listen address")
	cluster := flag.String("cluster", "127.0.0.1:7001", "peer addresses, in the order of node IDs")
	dir := flag.String("dir", "sqlite-data", "directory for the database and the log")
	flag.Parse()
	o.Cluster = strings.Split(*cluster, ",")

	s := start(o, *dir)
	http.Handle("POST /visits/{page}", s)
	http.Handle("GET /visits/{page}", s)
	go func() { must(http.ListenAndServe(*address, nil)) }()
	s.apply(s.commands)
	must(s.commands.Node().Wait())
}

type server struct {
	*store
	commands *drystone.Log
}

func start(o drystone.Options, dir string) server {
	must(os.MkdirAll(dir, 0o700))
	o.Dir = filepath.Join(dir, "log")
	db := openStore(filepath.Join(dir, "visits.db"))
	commands, err := drystone.OpenDiskLog(o, db.position())
	must(err)
	return server{db, commands}
}

func (s server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var count []byte
	var err error
	if page := r.PathValue("page"); r.Method == http.MethodPost {
		count, err = s.commands.Propose(r.Context(), []byte(page))
	} else if err = s.commands.Sync(r.Context()); err == nil {
		count = fmt.Append(nil, s.count(page))
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Write(count)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
