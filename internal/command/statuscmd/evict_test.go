package statuscmd

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
)

// clientOfWaitingNode returns a client of a node that lists node 3 as behind, and never answers a
// removal.
func clientOfWaitingNode(t *testing.T) *client.Client {
	node := webtest.New()
	node.Admin.Members = []api.MemberStatus{
		{ID: 1, Availability: api.VoterAvailable}, {ID: 3, Availability: api.VoterBehind},
	}
	routes, network := webtest.NewAPI(node), pipenet.New()
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			<-r.Context().Done()
			panic(http.ErrAbortHandler)
		}
		routes.ServeHTTP(w, r)
	})}
	go server.Serve(network.Listen("localhost:1"))
	t.Cleanup(func() { server.Close() })
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		return network.Dial(ctx, address)
	}
	cl, err := client.New(client.Options{
		Endpoints: []string{"http://localhost:1"}, Fixed: true,
		HTTP: &http.Client{Transport: &http.Transport{DialContext: dial}},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cl.Close() })
	return cl
}

func TestEvictionExplainsItsWaitAndInterruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var notices strings.Builder
		c := &cobra.Command{}
		c.SetErr(&notices)
		ctx, interrupt := context.WithCancel(t.Context())
		time.AfterFunc(3*time.Second, interrupt)
		e := &eviction{verb: "remove", do: (*client.Client).RemoveMember}
		_, err := e.request(ctx, &cli.Globals{Timeout: 10 * time.Second}, c, clientOfWaitingNode(t), 2)
		if strings.Count(notices.String(), "node 3 is catching up") != 1 {
			t.Errorf("the command has printed %q", &notices)
		}
		for _, want := range []string{"may still remove node 2 until", "(in 7s)"} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the error lacks %q: %v", want, err)
			}
		}
	})
}
