// Package bind opens the TCP ports of a node. It retries a busy port, and its errors name the
// process that uses the port.
package bind

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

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
			owner := findOwner(port)
			if !owner.transient {
				return nil, Error(purpose, address, err)
			}
			notified = true
			notify(fmt.Sprintf("port %s (%s) is in use by %s; waiting for it to become free", port,
				purpose, owner.description))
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
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(resolveBackoff):
		}
	}
}

// listen is replaced by tests, which have no DNS server.
var listen = new(net.ListenConfig).Listen

// Error converts the error of listening on an address into a message for the user.
func Error(purpose, address string, err error) error {
	_, port, _ := net.SplitHostPort(address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		owner := findOwner(port)
		f := failure.New("port %s (%s) is in use by %s", port, purpose, owner.description)
		if owner.transient {
			return f.WithNext("No process is listening on it. Retry in a minute, or choose a port " +
				"outside the ephemeral range:\nbelow 32768 on most machines.")
		}
		return f.WithNext("Stop that program, or choose another port.")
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

// owner is the listener or connection that occupies a port.
type owner struct {
	description string
	transient   bool // the owner is a connection, not a listener, so the port will become free
}

// findOwner searches /proc for the listener or connection that uses a TCP port. If this user may
// not inspect the owning process, the description is "another program".
func findOwner(port string) owner {
	const (
		stateTimeWait = "06"
		stateListen   = "0A"
	)
	unknown := owner{description: "another program"}
	n, err := strconv.Atoi(port)
	if err != nil {
		return unknown
	}
	sockets := socketsAt(n)
	if socket, listening := sockets[stateListen]; listening {
		return owner{description: describeProcess(socket, unknown.description)}
	}
	for state, socket := range sockets {
		if state != stateTimeWait {
			return owner{"a connection of " + describeProcess(socket, unknown.description), true}
		}
	}
	if len(sockets) > 0 {
		return owner{"a connection that was closed recently", true}
	}
	return unknown
}

// describeProcess returns the PID and command line of the process that has a socket open, or
// fallback if it finds none.
func describeProcess(socket, fallback string) string {
	links, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, link := range links {
		if target, err := os.Readlink(link); err != nil || target != socket {
			continue
		}
		pid := strings.Split(link, "/")[2]
		command, _ := os.ReadFile("/proc/" + pid + "/cmdline")
		cmdline := strings.TrimSpace(strings.ReplaceAll(string(command), "\x00", " "))
		if cmdline == "" {
			return "process " + pid
		}
		if len(cmdline) > 80 {
			cmdline = cmdline[:80] + "…"
		}
		return fmt.Sprintf("process %s (%s)", pid, cmdline)
	}
	return fallback
}

// socketsAt returns the sockets that use a local port, at most one for each TCP state. The map's
// keys are the state codes of /proc/net/tcp, and its values are names such as "socket:[123]".
func socketsAt(port int) map[string]string {
	sockets := map[string]string{}
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, err := os.ReadFile(table)
		if err != nil {
			continue
		}
		for line := range strings.Lines(string(text)) {
			field := strings.Fields(line)
			if len(field) < 10 {
				continue
			}
			_, hex, _ := strings.Cut(field[1], ":")
			if n, err := strconv.ParseUint(hex, 16, 16); err == nil && int(n) == port {
				sockets[field[3]] = "socket:[" + field[9] + "]"
			}
		}
	}
	return sockets
}
