package bind

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestListenWaitsForItsName(t *testing.T) {
	slow.Long(t)
	original := listen
	defer func() { listen = original }()
	var failures []error
	listen = func(ctx context.Context, network, _ string) (net.Listener, error) {
		if len(failures) == 0 {
			return original(ctx, network, "127.0.0.1:0")
		}
		err := failures[0]
		failures = failures[1:]
		return nil, err
	}

	failures = []error{&net.DNSError{Name: "db-0", IsNotFound: true}, syscall.EADDRNOTAVAIL}
	var messages []string
	l, err := Listen(t.Context(), "peers", "db-0:1", func(m string) { messages = append(messages, m) })
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	if len(messages) != 1 || !strings.Contains(messages[0], "cannot resolve host db-0; waiting") {
		t.Errorf("messages: %q", messages)
	}

	failures = []error{syscall.EADDRNOTAVAIL}
	if _, err := Listen(t.Context(), "peers", "192.0.2.1:1", nil); err == nil {
		t.Error("Listen retried an IP address that belongs to another machine")
	}
}
