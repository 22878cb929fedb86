package command

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/drystone-store/drystone/internal/httpclient"
	"github.com/drystone-store/drystone/internal/idempotency"
	"github.com/drystone-store/drystone/internal/words"
)

// The control socket of a running dev cluster speaks HTTP:
//
//	GET  /            what runs (devState)
//	POST /N/ACTION    act on node N; with ?key=K&request=R only once for K (devResult)
//	GET  /N/ACTION    look up ?key=K&request=R, and do nothing (devResult)
//	POST /down        end everything
//
// An error comes as 409 with a devRefusal.

// devState is what a supervisor tells of itself.
type devState struct {
	PID   int       `json:"pid"`
	Dir   string    `json:"dir"`
	Nodes []devView `json:"nodes"`
}

// devResult is the answer to an action on a node. If one of the flags is set, nothing was done.
type devResult struct {
	devView
	Replayed  bool `json:"replayed,omitempty"`   // it was done under its idempotency key before
	KeyReused bool `json:"key_reused,omitempty"` // the key stands for another request
	TableFull bool `json:"table_full,omitempty"`
}

// devRefusal is a failure on its way through the socket.
type devRefusal struct {
	Text string `json:"text"`
	Next string `json:"next,omitempty"`
}

var devActions = []string{"kill", "stop", "start", "restart", "pause", "resume"}

func (s *supervisor) serveControl(l net.Listener) {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		state := devState{PID: os.Getpid(), Dir: s.dir}
		for _, n := range s.nodes {
			state.Nodes = append(state.Nodes, n.view())
		}
		replyJSON(w, http.StatusOK, state)
	})
	mux.HandleFunc("POST /{node}/{action}", func(w http.ResponseWriter, r *http.Request) {
		n := s.node(r.PathValue("node"))
		if r.PathValue("node") == "leader" {
			if n = s.leader(r.Context()); n == nil {
				refuse(w, Failed("no node leads now").WithNext("Repeat it, or name a node by its number."))
				return
			}
		}
		if n == nil {
			refuse(w, Failed("there is no node %s here: nodes are 1 to %d", r.PathValue("node"),
				len(s.nodes)))
			return
		}
		action, key := r.PathValue("action"), r.FormValue("key")
		ctx := r.Context()
		if key != "" { // the caller may be the node that ends, and the key must still be stored
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
			defer cancel()
		}
		_, replayed, err := s.keys.Do(ctx, key, r.FormValue("request"), func() ([]byte, error) {
			return nil, n.act(ctx, action)
		})
		if err == nil && !replayed && (action == "start" || action == "restart") && s.majorityRuns() {
			err = n.catchesUp(r.Context())
		}
		result := devResult{
			n.view(), replayed,
			errors.Is(err, idempotency.ErrKeyReused), errors.Is(err, idempotency.ErrTableFull),
		}
		if err != nil && !result.KeyReused && !result.TableFull {
			refuse(w, err)
			return
		}
		replyJSON(w, http.StatusOK, result)
	})
	mux.HandleFunc("GET /{node}/{action}", func(w http.ResponseWriter, r *http.Request) {
		request, _ := s.keys.Find(r.FormValue("key"))
		known, same := request != "", request == r.FormValue("request")
		replyJSON(w, http.StatusOK, devResult{Replayed: known && same, KeyReused: known && !same})
	})
	mux.HandleFunc("POST /down", func(w http.ResponseWriter, r *http.Request) {
		s.once.Do(func() { close(s.down) })
		replyJSON(w, http.StatusOK, struct{}{})
	})
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	// It ends with the listener, which run closes.
	_ = server.Serve(l)
}

// leader returns the node that leads the latest term; nil: none of those that run does.
func (s *supervisor) leader(ctx context.Context) (leader *devNode) {
	term := uint64(0)
	for _, n := range s.nodes {
		if n.view().State != devRunning {
			continue
		}
		status, err := httpclient.Status(ctx, "http://"+n.site.HTTP, "")
		if err == nil && status.LeaderID == n.site.ID && status.Term > term {
			leader, term = n, status.Term
		}
	}
	return leader
}

func (s *supervisor) majorityRuns() bool {
	running := 0
	for _, n := range s.nodes {
		if n.view().State == devRunning {
			running++
		}
	}
	return running > len(s.nodes)/2
}

func (s *supervisor) node(id string) *devNode {
	for _, n := range s.nodes {
		if strconv.FormatUint(n.site.ID, 10) == id {
			return n
		}
	}
	return nil
}

func (n *devNode) act(ctx context.Context, action string) error {
	n.action.Lock()
	defer n.action.Unlock()
	switch action {
	case "kill":
		return n.end(devKilled)
	case "stop":
		return n.end(devStopped)
	case "start":
	case "restart":
		if n.alive() {
			if err := n.end(devStopped); err != nil {
				return err
			}
		}
	case "pause":
		return n.pause(true)
	case "resume":
		return n.pause(false)
	default:
		return Failed("there is no action %q", action)
	}
	if err := n.start(); err != nil {
		return err
	}
	return n.serves(ctx)
}

func replyJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	// A caller that has gone away needs no answer.
	_ = json.NewEncoder(w).Encode(v)
}

func refuse(w http.ResponseWriter, err error) {
	r := devRefusal{Text: err.Error()}
	var f *Failure
	if errors.As(err, &f) {
		r.Next = f.Next
	}
	replyJSON(w, http.StatusConflict, r)
}

// devControl is a terminal's way to a running dev cluster.
type devControl struct {
	app  *App
	dir  string
	http *http.Client
}

func (a *App) dialDev(dir string) (*devControl, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, Failed("--dir %s: %s", dir, words.Cause(err))
	}
	locate := func() (string, func(), error) { return controlAddress(dir) }
	return &devControl{app: a, dir: dir, http: httpclient.Unix(locate, time.Minute)}, nil
}

// ask calls a route of the control socket.
func (c *devControl) ask(ctx context.Context, method, route string, answer any) error {
	r, err := http.NewRequestWithContext(ctx, method, "http://dev"+route, nil)
	if err != nil {
		return err
	}
	reply, err := c.http.Do(r)
	if err != nil {
		if httpclient.IsTimeout(err) {
			return Failed("the dev cluster in %s doesn't answer", c.dir)
		}
		return c.notRunning()
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(io.LimitReader(reply.Body, 1<<20))
	if err != nil {
		return Failed("the dev cluster in %s ended while it answered", c.dir)
	}
	if reply.StatusCode != http.StatusOK {
		var no devRefusal
		if json.Unmarshal(body, &no) != nil || no.Text == "" {
			return Failed("the dev cluster in %s does not know %s", c.dir, route)
		}
		return Failed("%s", no.Text).WithNext("%s", no.Next)
	}
	if json.Unmarshal(body, answer) != nil {
		return Failed("the dev cluster in %s answers what can't be read", c.dir)
	}
	return nil
}

func (c *devControl) notRunning() *Failure {
	return Failed("no dev cluster runs in %s", c.dir).
		WithNext("`drystone dev%s` starts one.", c.app.dirFlag(c.dir))
}

// down ends the cluster and waits until it has ended.
func (c *devControl) down(ctx context.Context) error {
	var none struct{}
	if err := c.ask(ctx, http.MethodPost, "/down", &none); err != nil {
		return err
	}
	patience := time.NewTimer(stopPatience + 5*time.Second)
	defer patience.Stop()
	look := time.NewTicker(20 * time.Millisecond)
	defer look.Stop()
	for {
		unlock, err := c.app.lockDev(c.dir)
		if err == nil {
			unlock()
			return nil
		}
		select {
		case <-look.C:
		case <-patience.C:
			return Failed("the dev cluster in %s takes long to end; it still runs", c.dir)
		}
	}
}
