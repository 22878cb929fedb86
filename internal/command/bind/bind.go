// Package bind opens the TCP ports of a node. It retries a busy port, and a host name that does not
// resolve yet.
package bind

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
)

const (
	// busyTimeout is how long Listen retries a busy port. The process that uses it may be about to
	// exit.
	busyTimeout = 3 * time.Second

	// transientTimeout is how long Listen retries if the port has no listener, but is the local port
	// of an outgoing connection. The kernel keeps the port of a closed connection in TIME_WAIT for a
	// minute.
	transientTimeout = 65 * time.Second

	// resolveBackoff is the time between attempts to resolve a host name, and resolveReminder the time
	// between messages about it.
	resolveBackoff  = 500 * time.Millisecond
	resolveReminder = time.Minute
)

// Listen listens on a TCP address. If the port is in use, it retries for a limited time (see
// busyTimeout and transientTimeout). If the host name does not resolve to this machine, it retries
// until ctx ends. purpose names the port in messages, such as "HTTP". During a long wait, Listen
// calls notify with the reason.
func Listen(ctx context.Context, purpose, address string, notify func(message string)) (
	net.Listener, error,
) {
	start, notified := time.Now(), false
	retry := time.NewTicker(50 * time.Millisecond)
	defer retry.Stop()
	for {
		l, err := listenWhenResolved(ctx, purpose, address, notify)
		if err == nil {
			return l, nil
		}
		if !errors.Is(err, syscall.EADDRINUSE) || time.Since(start) > transientTimeout {
			return nil, Error(purpose, address, err)
		}
		if !notified && time.Since(start) > busyTimeout {
			_, port, _ := net.SplitHostPort(address)
			if !hasOnlyConnections(port) {
				return nil, Error(purpose, address, err)
			}
			notified = true
			notify(fmt.Sprintf("port %s (%s) is in use by a connection; waiting for it to become free",
				port, purpose))
		}
		select {
		case <-ctx.Done():
			return nil, Error(purpose, address, err)
		case <-retry.C:
		}
	}
}

// listenWhenResolved listens on an address, and retries while its host name does not resolve, or
// resolves to another machine. In Kubernetes, a pod's name appears in DNS only after the pod has
// started, and a cache may still hold the address of the pod's predecessor.
func listenWhenResolved(ctx context.Context, purpose, address string, notify func(string)) (
	net.Listener, error,
) {
	host, _, _ := net.SplitHostPort(address)
	var notifiedAt time.Time
	for {
		l, err := listen(ctx, "tcp", address)
		var dns *net.DNSError
		_, notIP := netip.ParseAddr(host)
		if !errors.As(err, &dns) && (notIP == nil || !errors.Is(err, syscall.EADDRNOTAVAIL)) {
			return l, err
		}
		if time.Since(notifiedAt) > resolveReminder {
			notifiedAt = time.Now()
			notify(fmt.Sprintf("%v; waiting until the name resolves to this machine. If it is misspelled, "+
				"stop the node and fix the flag", Error(purpose, address, err)))
		}
		if !ctxtime.Sleep(ctx, resolveBackoff) {
			return nil, err
		}
	}
}

// listen is replaced by tests, which have no DNS server.
var listen = new(net.ListenConfig).Listen

// Error converts the error of listening on an address into a message for the user.
func Error(purpose, address string, err error) error {
	_, port, _ := net.SplitHostPort(address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE) && hasOnlyConnections(port):
		return failure.New("port %s (%s) is in use by a connection", port, purpose).
			WithNext("No process is listening on it. Retry in a minute, or choose a port outside the " +
				"ephemeral range:\nbelow 32768 on most machines.")
	case errors.Is(err, syscall.EADDRINUSE):
		return failure.New("port %s (%s) is in use by another program", port, purpose).
			WithNext("Stop that program, or choose another port. On Linux, `ss -ltnp 'sport = :%s'` "+
				"names it.", port)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return failure.New("%s address %s does not belong to this machine", purpose, address)
	case errors.Is(err, syscall.EACCES):
		return failure.New("%s address %s: no permission to listen on port %s", purpose, address, port)
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return failure.New("%s address %s: cannot resolve host %s", purpose, address, dns.Name)
	}
	return failure.New("cannot listen on %s address %s: %s", purpose, address, words.Cause(err))
}

// hasOnlyConnections reports whether connections use a TCP port, and no listener does. The port
// will then become free. It returns false on a system without /proc.
func hasOnlyConnections(port string) bool {
	const localAddress, state, stateListen = 1, 3, "0A" // two columns of the table, and a state
	number, _ := strconv.Atoi(port)
	suffix := fmt.Sprintf(":%04X", number)
	v4, _ := os.ReadFile("/proc/net/tcp")
	v6, _ := os.ReadFile("/proc/net/tcp6")
	isUsed := false
	for line := range strings.Lines(string(v4) + string(v6)) {
		socket := strings.Fields(line)
		if len(socket) <= state || !strings.HasSuffix(socket[localAddress], suffix) {
			continue
		}
		if socket[state] == stateListen {
			return false
		}
		isUsed = true
	}
	return isUsed
}
