package drystone_test

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/api"
)

// A node is not ready while it executes what it has missed, though it has heard of all of it.
func TestReadyAfterCatchingUp(t *testing.T) {
	t.Parallel()
	slow := make(chan struct{})
	goOn := sync.OnceFunc(func() { close(slow) })
	defer goOn()
	c := newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
		app := drystone.New[votes]("votes")
		drystone.Write(app, "work", func(*votes, *drystone.Context, drystone.None) (int, error) {
			if i == 2 {
				<-slow
			}
			return 0, nil
		})
		return app.Start(o)
	})
	c.settle()
	c.stop(2)
	if err := c.node(0).Write(t.Context(), "work", nil, nil); err != nil {
		t.Fatal(err)
	}
	c.start(2)
	ready := func() bool {
		answer := httptest.NewRecorder()
		c.node(2).ServeHTTP(answer, httptest.NewRequest("GET", "http://localhost/readyz", nil))
		return answer.Code == http.StatusOK
	}
	until(t, "the node has heard how far the others are", func() bool {
		return drystone.StaleMs(t.Context(), c.node(2)) != api.NeverHeardMs
	})
	if ready() {
		t.Error("it is ready before it has executed the log")
	}
	goOn()
	until(t, "it is ready", ready)
}
