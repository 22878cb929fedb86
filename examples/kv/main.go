// Command kv is a replicated key-value store with its own HTTP server. Handlers propose commands to
// a log, and one loop applies the committed commands, in the same order on every node.
package main

import (
	"encoding/gob"
	"flag"
	"io"
	"log"
	"net/http"
	"strings"

	"github.com/drystone-store/drystone"
)

func main() {
	id := flag.Uint64("id", 1, "ID of this node, starting at 1")
	cluster := flag.String("cluster", "127.0.0.1:7001", "peer addresses, in the order of node IDs")
	address := flag.String("http", "127.0.0.1:8001", "HTTP listen address")
	flag.Parse()
	commands, err := drystone.OpenLog(drystone.Options{ID: *id, Cluster: strings.Split(*cluster, ",")})
	must(err)
	go apply(commands)
	must(http.ListenAndServe(*address, handler(commands)))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// handler proposes each request as a command. The path is the key, such as /color. GET reads its
// value, PUT sets it, and POST appends to it.
func handler(commands *drystone.Log) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		value, err := io.ReadAll(r.Body)
		command := strings.Join([]string{r.Method, r.URL.EscapedPath(), string(value)}, "\n")
		if err == nil {
			value, err = commands.ProposeOnce(r.Context(), r.Header.Get("Request-Id"), []byte(command))
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.Write(value)
	}
}

func apply(commands *drystone.Log) {
	values := map[string]string{}
	for e := range commands.Committed() {
		switch {
		case e.Restore != nil:
			clear(values)
			must(gob.NewDecoder(e.Restore).Decode(&values))
		case e.Save != nil:
			must(gob.NewEncoder(e.Save).Encode(values))
		default:
			command := strings.SplitN(string(e.Command), "\n", 3)
			switch name, value := command[1], command[2]; command[0] {
			case "PUT":
				values[name] = value
			case "POST":
				values[name] += value
			}
			e.Reply([]byte(values[command[1]]))
		}
	}
}
