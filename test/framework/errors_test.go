package framework

import (
	"errors"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
)

// An operation's error is final. No caller retries it, even if the same status and code would be
// transient in an error of the cluster.
func TestErrorOfOperationIsNotRetried(t *testing.T) {
	t.Parallel()
	app := drystone.New[votes]("votes")
	type problem struct {
		Status int
		Code   string
	}
	refuse := func(_ *votes, _ *drystone.Context, p problem) (int, error) {
		return 0, &drystone.Error{Status: p.Status, Code: p.Code, Next: "Wait."}
	}
	write, read := drystone.Write(app, "refuse", refuse), drystone.Read(app, "refuse-read", refuse)
	n, err := app.Start(drystone.Options{Dir: t.TempDir(), Flags: []string{"--election=100ms"}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if _, err := write.Call(t.Context(), n, problem{Code: "first"}); err == nil {
		t.Fatal("it is not refused")
	}
	var asked atomic.Int64
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/v1/refuse") {
			asked.Add(1)
		}
		n.ServeHTTP(w, r)
	}))
	defer front.Close()
	c, err := client.New(client.Options{Endpoints: []string{front.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	errNoKey := &drystone.Error{Status: 404, Code: "not_found", Title: "No such key"}
	if err := c.Read(t.Context(), "misspelled", nil, nil); err == nil || errors.Is(err, errNoKey) {
		t.Errorf("a wrong route is taken for an error of the application: %v", err)
	}
	if _, err := read.Call(t.Context(), c, problem{404, "not_found"}); !errors.Is(err, errNoKey) {
		t.Errorf("an error of the application is not recognized: %v", err)
	}
	for status, code := range map[int]string{
		404: "not_found", 408: "late", 409: "not_ready", 429: "too_many", 502: "no_answer",
		503: "no_leader", 504: "outcome_unknown",
	} {
		for name, call := range map[string]func() error{
			"write": func() error {
				_, err := write.Call(t.Context(), c, problem{status, code})
				return err
			},
			"read": func() error {
				_, err := read.Call(t.Context(), c, problem{status, code})
				return err
			},
		} {
			asked.Store(0)
			err := call()
			var e *drystone.Error
			if !errors.As(err, &e) || e.Status != status || e.Code != code ||
				!strings.HasSuffix(e.Next, "Wait.") || asked.Load() != 1 {
				t.Errorf("%s, %d %s: %+v, asked %d times", name, status, code, err, asked.Load())
			}
			if !errors.Is(err, drystone.ErrRefused) || !errors.Is(err, drystone.ErrNotApplied) ||
				errors.Is(err, drystone.ErrNoLeader) || errors.Is(err, drystone.ErrUnknown) {
				t.Errorf("%s, %d %s: is taken for another error", name, status, code)
			}
		}
	}
}

func TestErrorForInputWithoutJSON(t *testing.T) {
	scale := drystone.Write(drystone.New[votes]("votes"), "scale",
		func(*votes, *drystone.Context, float64) (int, error) { return 0, nil })
	_, err := scale.Call(t.Context(), new(drystone.Node), math.NaN())
	if e, ok := err.(*drystone.Error); !ok || e.Status != 400 || !e.Is(drystone.ErrNotApplied) {
		t.Errorf("%#v", err)
	}
}

// unencodable is a result whose JSON encoding fails with an error of the application.
type unencodable struct{ Fail bool }

func (u unencodable) MarshalJSON() ([]byte, error) {
	if u.Fail {
		return nil, &drystone.Error{Status: 410, Code: "gone", Title: "Gone"}
	}
	return []byte("{}"), nil
}

// An error from encoding the result of a read keeps its code and status.
func TestErrorOfEncodingKeepsItsCode(t *testing.T) {
	t.Parallel()
	app := drystone.New[votes]("votes")
	read := drystone.Read(app, "read", func(*votes, *drystone.Context, int) (unencodable, error) {
		return unencodable{Fail: true}, nil
	})
	n, err := app.Start(drystone.Options{Dir: t.TempDir(), Flags: []string{"--election=100ms"}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	var e *drystone.Error
	if _, err := read.Call(t.Context(), n, 0); !errors.As(err, &e) || e.Code != "gone" ||
		e.Status != 410 {
		t.Errorf("the error is %#v", err)
	}
}
