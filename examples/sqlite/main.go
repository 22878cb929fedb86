// Command sqlite counts visits in a replicated SQLite database. POST /visits/PAGE adds one, and GET
// reads the count.
//
// This release adds votes, which need a new schema. Once all nodes run it, POST /migrate migrates
// the cluster. POST /votes/PAGE/VOTER then spends one of the votes that the page's visits have
// earned.
package main

import (
	"flag"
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
	go func() { must(http.ListenAndServe(*address, s.routes())) }()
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

func (s server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /visits/{page}", handler(func(r *http.Request) (count []byte, err error) {
		if err = s.commands.Sync(r.Context()); err == nil {
			err = s.read(&count, `SELECT coalesce(sum(count), 0) FROM visits WHERE page = ?`,
				r.PathValue("page"))
		}
		return count, err
	}))
	mux.Handle("POST /visits/{page}", handler(func(r *http.Request) ([]byte, error) {
		return s.commands.Propose(r.Context(), []byte(r.PathValue("page")))
	}))
	mux.Handle("POST /migrate", handler(func(r *http.Request) ([]byte, error) {
		return s.commands.Propose(r.Context(), []byte("/1/migrate"))
	}))
	mux.Handle("POST /votes/{page}/{voter}", handler(s.proposeVote))
	return mux
}

// proposeVote proposes a vote, but only after the migration. Before it, the command would stop the
// nodes that still run the older release.
func (s server) proposeVote(r *http.Request) ([]byte, error) {
	if err := s.commands.Sync(r.Context()); err != nil {
		return nil, err
	}
	var schema int
	if err := s.read(&schema, `PRAGMA user_version`); err != nil || schema < 1 {
		return []byte(replyNeedsMigration), err
	}
	command := "/1/vote/" + r.PathValue("page") + "/" + r.PathValue("voter")
	return s.commands.Propose(r.Context(), []byte(command))
}

// handler returns a reply, or the reason why this node cannot serve the request.
type handler func(*http.Request) (reply []byte, err error)

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Commands use slashes as separators. A name with a slash (%2F in the URL) could look like a
	// command of a later release, which would stop all nodes.
	if strings.Contains(r.PathValue("page")+r.PathValue("voter"), "/") {
		http.Error(w, "a name must not contain a slash", http.StatusBadRequest)
		return
	}
	reply, err := h(r)
	switch code := string(reply); {
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case code == replyRefused, code == replyNeedsMigration, code == replyBadCommand:
		http.Error(w, code, http.StatusConflict)
	default:
		w.Write(reply)
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
