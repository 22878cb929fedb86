// Command stack is a replicated stack: an HTTP server, Raft, and an apply channel between them.
// Start three nodes, with the IDs 1, 2 and 3, and send a request to any of them:
//
//	go run . -id 1 -http 127.0.0.1:8001 -cluster 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003
//	curl -d 1 127.0.0.1:8001/sCreate
//	curl -d 1,10 -H 'Idempotency-Key: first' 127.0.0.1:8002/sPush
//	curl -d 1 127.0.0.1:8003/sPop
//
// A push takes four steps:
//
//  1. The server checks the request, and proposes it as a command (write). It changes no stack.
//  2. Raft forwards the command to the leader, which appends it to its log and sends it to the
//     followers. The command is committed once a majority of the nodes has it on disk. If the
//     leader fails, Raft forwards the command to the next one, for up to 10 seconds.
//  3. On every node, the apply channel delivers the committed commands in the order of the log,
//     and one loop executes them (apply). All nodes therefore have the same stacks.
//  4. On the node that got the request, the loop's result goes to the waiting handler, which sends
//     it to the client (reply). So a push that has a reply survives the loss of any minority.
package main

import (
	"cmp"
	"encoding/gob"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
)

func main() {
	var o drystone.Options
	flag.Uint64Var(&o.ID, "id", 1, "ID of this node, starting at 1")
	flag.StringVar(&o.Dir, "dir", "", "directory for the log and snapshots (default stack-ID-data)")
	cluster := flag.String("cluster", "127.0.0.1:7001", "peer addresses, in the order of node IDs")
	address := flag.String("http", "127.0.0.1:8001", "HTTP listen address; there is no authentication")
	flag.Parse()
	o.Dir = cmp.Or(o.Dir, fmt.Sprintf("stack-%d-data", o.ID))
	o.Cluster = strings.Split(*cluster, ",")
	o.Flags = flag.Args() // the flags after -- are for Raft, such as --snapshot-entries=1000

	raft, err := drystone.OpenLog(o)
	if err != nil {
		log.Fatal(err)
	}
	s := newServer(raft)
	web := &http.Server{Addr: *address, Handler: s.routes(), ReadTimeout: time.Minute}
	go func() { log.Fatal(web.ListenAndServe()) }()
	s.apply()
	log.Fatal("the node has stopped: ", raft.Node().Wait())
}

// server is one node. Its stacks are only in memory: a restart rebuilds them from the last snapshot
// and the log.
type server struct {
	raft   *drystone.Log
	mu     sync.Mutex          // handlers read the stacks while the loop changes them
	stacks map[string][]string // by name, with the top last; a string holds any bytes
}

func newServer(raft *drystone.Log) *server {
	// The state has a size limit. Once it is reached, Raft accepts only the commands that shrink it.
	raft.Frees(func(command []byte) bool { return strings.HasPrefix(string(command), "/sPop ") })
	return &server{raft: raft, stacks: map[string][]string{}}
}

func (s *server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /sCreate", s.write) // NAME returns the name
	mux.HandleFunc("POST /sPush", s.write)   // NAME,VALUE returns the new size
	mux.HandleFunc("POST /sPop", s.write)    // NAME removes the top value, and returns it
	mux.HandleFunc("POST /sTop", s.read)     // NAME returns the top value
	mux.HandleFunc("POST /sSize", s.read)    // NAME returns the size
	mux.HandleFunc("POST /sId", s.read)      // NAME returns the name, if the stack exists
	mux.Handle("GET /v1/status", s.raft.Node())
	return http.NewCrossOriginProtection().Handler(mux) // a web page must not pop our stacks
}

// write proposes a request as a command, and waits until this node has applied it.
//
// A client that gets no reply cannot know whether its write was committed, so it retries with the
// same Idempotency-Key. The key goes into the log with the command. For 10 minutes, every node
// answers a duplicate with the first result, and does not pass it to the apply channel. Raft's
// snapshots include those results.
func (s *server) write(w http.ResponseWriter, r *http.Request) {
	var result []byte
	command, err := parse(w, r)
	if err == nil {
		result, err = s.raft.ProposeOnce(r.Context(), r.Header.Get("Idempotency-Key"), []byte(command))
	}
	if err != nil {
		fail(w, r, err)
		return
	}
	reply(w, r, string(result))
}

// read answers from this node's stacks, without an entry in the log. They may lag, so Sync first
// waits until they include every acknowledged write. That makes the read linearizable.
func (s *server) read(w http.ResponseWriter, r *http.Request) {
	command, err := parse(w, r)
	if err == nil {
		err = s.raft.Sync(r.Context())
	}
	if err != nil {
		fail(w, r, err)
		return
	}
	s.mu.Lock()
	result := s.execute(command)
	s.mu.Unlock()
	reply(w, r, result)
}

// apply receives from the apply channel until the node stops. Only this loop changes the stacks.
func (s *server) apply() {
	for e := range s.raft.Committed() {
		var err error
		s.mu.Lock()
		switch {
		case e.Save != nil: // with a snapshot, Raft can delete the log up to here
			err = gob.NewEncoder(e.Save).Encode(s.stacks)
		case e.Restore != nil: // the node has restarted, or is too far behind the leader's log
			clear(s.stacks)
			err = gob.NewDecoder(e.Restore).Decode(&s.stacks)
		default:
			e.Reply([]byte(s.execute(string(e.Command)))) // ProposeOnce returns this result
		}
		s.mu.Unlock()
		if err != nil {
			e.Fail(err)
		}
	}
}

// The results of a command. The nodes store and compare them, so a later release must keep them.
const (
	resultOK      = "+" // the text of the reply follows
	resultEmpty   = "empty"
	resultNoStack = "no_stack"
)

// execute is the state machine. It runs a command such as "/sPush 1,10", and returns its result.
// It uses only the command and the stacks, so every node gets the same result. The caller holds mu.
func (s *server) execute(command string) string {
	route, name, value := split(command)
	stack, exists := s.stacks[name]
	switch {
	case route == "/sCreate":
		s.stacks[name] = stack // an existing stack keeps its values
		return resultOK + name
	case !exists:
		return resultNoStack
	case route == "/sId":
		return resultOK + name
	case route == "/sSize":
		return resultOK + strconv.Itoa(len(stack))
	case route == "/sPush":
		s.stacks[name] = append(stack, value)
		return resultOK + strconv.Itoa(len(stack)+1)
	case len(stack) == 0:
		return resultEmpty
	}
	last := len(stack) - 1
	top := stack[last]
	if route == "/sPop" {
		s.stacks[name] = slices.Delete(stack, last, last+1)
	}
	return resultOK + top
}

// split returns the parts of a command. Only a push has a value.
func split(command string) (route, name, value string) {
	route, name, _ = strings.Cut(command, " ")
	if route == "/sPush" {
		name, value, _ = strings.Cut(name, ",")
	}
	return route, name, value
}

// parse checks a request, and returns it as a command: the route, a space, and the body's line.
func parse(w http.ResponseWriter, r *http.Request) (string, error) {
	const maxBody = 1<<20 + 1<<10 // a value of 1 MiB fits with any name
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	line := strings.TrimSuffix(strings.TrimSuffix(string(body), "\n"), "\r")
	command := r.URL.Path + " " + line
	route, name, value := split(command)
	key := r.Header.Get("Idempotency-Key")
	_, isKeyValid := client.ParseKey(key)
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		return "", refusal(413, "too_large", "Send a body of at most 1,025 KiB.")
	case r.Header.Get("Content-Encoding") != "":
		return "", refusal(415, "unsupported_media_type", "Send the body uncompressed.")
	case err != nil || strings.Contains(line, "\n"):
		return "", refusal(400, "bad_request", "The body must be one complete line.")
	case route == "/sPush" && (name == "" || value == ""):
		return "", refusal(400, "bad_request", "The body must be a name and a value, such as 1,10.")
	case name == "":
		return "", refusal(400, "empty_body", "The body must be the name of a stack, such as 1.")
	case key != "" && !isKeyValid:
		return "", refusal(400, "bad_idempotency_key", "A key has 1 to 128 visible ASCII characters.")
	case len(name) > 512:
		return "", refusal(400, "bad_name", "A name must have at most 512 bytes.")
	}
	return command, nil
}

// reply sends the result of a command to the client.
func reply(w http.ResponseWriter, r *http.Request, result string) {
	switch result {
	case resultNoStack:
		fail(w, r, refusal(404, "no_such_stack", "There is no such stack. Create it with /sCreate."))
	case resultEmpty:
		w.Header().Set("Drystone-Empty", "true")
		w.WriteHeader(http.StatusNoContent)
	default:
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		fmt.Fprintln(w, strings.TrimPrefix(result, resultOK))
	}
}

func refusal(status int, code, detail string) error {
	return &drystone.Error{Status: status, Code: code, Detail: detail, Outcome: "not_applied"}
}

// fail sends an error with its outcome. After "not_applied", the request has changed nothing. After
// "unknown", as when the majority is lost during a write, the command may still be committed.
func fail(w http.ResponseWriter, r *http.Request, err error) {
	e, _ := errors.AsType[*drystone.Error](err) // Raft returns no other type
	status := cmp.Or(e.Status, http.StatusServiceUnavailable)
	line := fmt.Sprintf("%s: %s Outcome: %s.", e.Code, cmp.Or(e.Detail, e.Title), e.Outcome)
	if errors.Is(e, drystone.ErrUnknown) {
		line += " Retry with Idempotency-Key: " + e.RequestID
		status = http.StatusGatewayTimeout
		if r.Header.Get("Idempotency-Key") == "" {
			status = http.StatusConflict // proxies retry a 504, which would apply the write twice
		}
	}
	http.Error(w, line, status)
}
