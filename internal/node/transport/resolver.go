package transport

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"
)

// If the first of two name servers is down, a look-up takes 5 s, and longer with a DNS search list.
// That can exceed a dial's timeout. So a look-up has its own timeout, and continues even if the
// dial that began it gives up. If it takes longer than quickLookUp, dials use the addresses from
// the name's previous look-up.

// SlowLookUp is how long a name look-up may take without making the connection to a peer fail.
const SlowLookUp = 10 * time.Second

const (
	lookUpTimeout = 2 * SlowLookUp

	// quickLookUp is how long a dial waits for a look-up before it uses the name's earlier addresses,
	// if there are any.
	quickLookUp = 200 * time.Millisecond

	// fallbackDelay is the time after which the next IP address of a name is dialed too (RFC 8305).
	fallbackDelay = 250 * time.Millisecond

	// maxNames limits the number of host names in resolver.lookUps, because operators and peers can
	// supply any number of names.
	maxNames = 1024
)

// resolver resolves host names, and dials their addresses over TCP. Its dial is the default of
// Config.Dial.
type resolver struct {
	ctx        context.Context // ends the look-ups
	lookUpHost func(ctx context.Context, host string) ([]string, error)
	dialIP     DialFunc

	mu      sync.Mutex
	lookUps map[string]*lookUp // the newest look-up of each name
}

// lookUp is one look-up of a name.
type lookUp struct {
	began   time.Time
	earlier []string // the addresses that the name had before

	done      chan struct{} // closed once the fields below are set
	addresses []string
	err       error // set only if there are no addresses
}

func newResolver(ctx context.Context) *resolver {
	return &resolver{
		ctx: ctx, lookUpHost: net.DefaultResolver.LookupHost, lookUps: make(map[string]*lookUp),
		dialIP: dialTCP,
	}
}

func (r *resolver) dial(ctx context.Context, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := r.resolve(ctx, host)
	if err != nil {
		return nil, err
	}
	return r.dialFirst(ctx, ips, port)
}

// resolve returns at least one address for a host.
func (r *resolver) resolve(ctx context.Context, host string) ([]string, error) {
	if _, err := netip.ParseAddr(host); err == nil || host == "" {
		return []string{host}, nil
	}
	l := r.beginLookUp(host)
	var useEarlier <-chan time.Time
	if len(l.earlier) > 0 {
		useEarlier = time.After(time.Until(l.began.Add(quickLookUp)))
	}
	select {
	case <-l.done:
		return l.addresses, l.err
	case <-useEarlier:
		return l.earlier, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// beginLookUp returns the look-up of a name that is in progress, or else begins one.
func (r *resolver) beginLookUp(host string) *lookUp {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.lookUps[host]
	if last != nil && !last.isDone() {
		return last
	}
	if len(r.lookUps) >= maxNames {
		maps.DeleteFunc(r.lookUps, func(_ string, l *lookUp) bool { return l.isDone() })
	}
	l := &lookUp{began: time.Now(), done: make(chan struct{})}
	if last != nil {
		l.earlier = last.addresses
	}
	r.lookUps[host] = l
	go r.runLookUp(l, host)
	return l
}

// runLookUp asks the name servers. If they do not answer, the name keeps its earlier addresses.
func (r *resolver) runLookUp(l *lookUp, host string) {
	defer close(l.done)
	ctx, cancel := context.WithTimeout(r.ctx, lookUpTimeout)
	defer cancel()
	l.addresses, l.err = r.lookUpHost(ctx, host)
	var dnsError *net.DNSError
	isUnknown := errors.As(l.err, &dnsError) && dnsError.IsNotFound
	if l.err != nil && !isUnknown && len(l.earlier) > 0 {
		l.addresses = l.earlier
		l.err = nil
	}
}

func (l *lookUp) isDone() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// dialFirst returns the first connection that one of the IP addresses accepts, or the first error.
// It dials the next address when a dial fails, and after each fallbackDelay.
func (r *resolver) dialFirst(ctx context.Context, ips []string, port string) (net.Conn, error) {
	if len(ips) == 1 {
		return r.dialIP(ctx, net.JoinHostPort(ips[0], port))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan dialResult)
	var firstErr error
	for begun, failed := 0, 0; failed < len(ips); {
		if begun < len(ips) {
			address := net.JoinHostPort(ips[begun], port)
			go deliverConn(ctx, results, func() (net.Conn, error) { return r.dialIP(ctx, address) })
			begun++
		}
		select {
		case result := <-results:
			if result.err == nil {
				return result.conn, nil
			}
			firstErr = cmp.Or(firstErr, result.err)
			failed++
		case <-time.After(fallbackDelay):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, firstErr
}

type dialResult struct {
	conn net.Conn
	err  error
}

// deliverConn sends the result of open to results. If ctx ends first, it closes the connection.
func deliverConn(ctx context.Context, results chan<- dialResult, open func() (net.Conn, error)) {
	conn, err := open()
	select {
	case results <- dialResult{conn, err}:
	case <-ctx.Done():
		if err == nil {
			conn.Close()
		}
	}
}
