package dev

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/node/httpclient"
	"github.com/drystone-store/drystone/internal/protocol/idempotency"
)

// The control socket speaks HTTP:
//
//	GET  /          returns the clusterInfo
//	POST /N/ACTION  executes an action on node N, and returns an actionResult
//	GET  /N/ACTION  executes nothing; the actionResult shows whether the key K is already used
//	POST /down      stops the cluster
//	PUT    /lease   renews the lease L
//	DELETE /lease   ends the lease L
//
// The query ?key=K&request=R gives an action an idempotency key K, so that it is executed at most
// once. R is a digest of the request, which detects a key that is reused for a different request.
// The query ?lease=L names a lease, at whose end an action is undone; see package faultlease.
// An error has status 409 and a controlError as its body.

// clusterInfo is the state of the supervisor and of its child processes.
type clusterInfo struct {
	PID   int        `json:"pid"`
	Dir   string     `json:"dir"`
	Nodes []NodeInfo `json:"nodes"`
}

// actionResult is the response to an action on a node, such as kill or pause. If any of its boolean
// fields is true, this request did not execute the action.
type actionResult struct {
	NodeInfo
	Replayed  bool `json:"replayed,omitempty"`   // a request with this idempotency key already ran
	KeyReused bool `json:"key_reused,omitempty"` // the key was already used for a different request
	TableFull bool `json:"table_full,omitempty"` // the table of idempotency keys is full
}

// controlError is the encoding of a failure.Error on the control socket.
type controlError struct {
	Text string `json:"text"`
	Next string `json:"next,omitempty"`
}

// serveControl serves the control socket until the listener is closed.
func (s *supervisor) serveControl(l net.Listener) {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.handleInfo)
	mux.HandleFunc("POST /{node}/{action}", s.handleAction)
	mux.HandleFunc("GET /{node}/{action}", s.handleKeyLookup)
	mux.HandleFunc("POST /down", s.handleDown)
	mux.HandleFunc("PUT /lease", s.handleRenewLease)
	mux.HandleFunc("DELETE /lease", s.handleEndLease)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	_ = server.Serve(l)
}

func (s *supervisor) handleInfo(w http.ResponseWriter, _ *http.Request) {
	info := clusterInfo{PID: os.Getpid(), Dir: s.dir}
	for _, n := range s.nodes {
		info.Nodes = append(info.Nodes, n.info())
	}
	writeJSON(w, http.StatusOK, info)
}

func (s *supervisor) handleAction(w http.ResponseWriter, r *http.Request) {
	n, err := s.findNode(r.Context(), r.PathValue("node"))
	if err != nil {
		writeError(w, err)
		return
	}
	action, key := r.PathValue("action"), r.FormValue("key")
	ctx := r.Context()
	if key != "" {
		// The request may come from the very node that the action kills, which closes the connection.
		// The action must still complete, and its idempotency key must be stored.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
	}
	_, replayed, err := s.keys.Do(ctx, key, r.FormValue("request"), func() ([]byte, error) {
		lease := r.FormValue("lease")
		if lease != "" {
			defer s.leases.Start(lease)
		}
		return nil, n.do(ctx, action, lease)
	})
	if err == nil && !replayed && (action == "start" || action == "restart") && s.majorityRunning() {
		err = n.awaitCatchUp(r.Context())
	}
	result := actionResult{
		NodeInfo: n.info(), Replayed: replayed,
		KeyReused: errors.Is(err, idempotency.ErrKeyReused),
		TableFull: errors.Is(err, idempotency.ErrTableFull),
	}
	if err != nil && !result.KeyReused && !result.TableFull {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, result)
}

func (s *supervisor) handleKeyLookup(w http.ResponseWriter, r *http.Request) {
	request, _ := s.keys.Find(r.FormValue("key"))
	found, same := request != "", request == r.FormValue("request")
	writeJSON(w, http.StatusOK, actionResult{Replayed: found && same, KeyReused: found && !same})
}

func (s *supervisor) handleDown(w http.ResponseWriter, _ *http.Request) {
	s.downOnce.Do(func() { close(s.down) })
	writeJSON(w, http.StatusOK, struct{}{})
}

// findNode returns the node that name selects: a decimal node ID, or "leader" for the current
// leader.
func (s *supervisor) findNode(ctx context.Context, name string) (*node, error) {
	if name == "leader" {
		if n := s.findLeader(ctx); n != nil {
			return n, nil
		}
		return nil, failure.New("the cluster has no leader").WithNext("Retry, or give a node ID.")
	}
	for _, n := range s.nodes {
		if strconv.FormatUint(n.spec.ID, 10) == name {
			return n, nil
		}
	}
	return nil, failure.New("there is no node %s: the node IDs are 1 to %d", name, len(s.nodes))
}

// findLeader returns the running leader with the highest term, or nil.
func (s *supervisor) findLeader(ctx context.Context) (leader *node) {
	term := uint64(0)
	for _, n := range s.nodes {
		if n.info().State != stateRunning {
			continue
		}
		status, err := httpclient.Status(ctx, n.spec.URL(), anonymous)
		if err == nil && status.LeaderID == n.spec.ID && status.Term > term {
			leader, term = n, status.Term
		}
	}
	return leader
}

func (s *supervisor) majorityRunning() bool {
	running := 0
	for _, n := range s.nodes {
		if n.info().State == stateRunning {
			running++
		}
	}
	return running > len(s.nodes)/2
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails only if the caller has disconnected
}

func writeError(w http.ResponseWriter, err error) {
	body := controlError{Text: err.Error()}
	if f, ok := errors.AsType[*failure.Error](err); ok {
		body.Next = f.Next
	}
	writeJSON(w, http.StatusConflict, body)
}
