package transport

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// fakeDNS is a name server and a network in which only the IP address "live" accepts.
type fakeDNS struct {
	delay     time.Duration
	addresses []string
	err       error
}

func (d *fakeDNS) resolver(t *testing.T) *resolver {
	r := newResolver(t.Context())
	r.lookUpHost = func(ctx context.Context, _ string) ([]string, error) {
		answer := *d
		select {
		case <-time.After(answer.delay):
			return answer.addresses, answer.err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	r.dialIP = func(ctx context.Context, address string) (net.Conn, error) {
		if address == "live:1" {
			conn, _ := net.Pipe()
			return conn, nil
		}
		select {
		case <-time.After(dialTimeout):
		case <-ctx.Done():
		}
		return nil, errors.New("timed out")
	}
	return r
}

func wantDial(t *testing.T, r *resolver, connects bool, within time.Duration) {
	t.Helper()
	began := time.Now()
	_, err := r.dial(t.Context(), "name:1")
	if took := time.Since(began); (err == nil) != connects || took > within {
		t.Errorf("the dial returned %v after %v", err, took)
	}
}

func TestResolverWaitsOnlyForTheFirstSlowLookUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := (&fakeDNS{delay: SlowLookUp, addresses: []string{"live"}}).resolver(t)
		wantDial(t, r, true, SlowLookUp)
		wantDial(t, r, true, quickLookUp)
		wantDial(t, r, true, 0)
	})
}

func TestResolverGoesOnAfterItsCallerGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := (&fakeDNS{delay: 5 * time.Second, addresses: []string{"live"}}).resolver(t)
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		if _, err := r.dial(ctx, "name:1"); err == nil {
			t.Error("the dial did not need the look-up")
		}
		wantDial(t, r, true, time.Second)
	})
}

func TestResolverFollowsTheNameServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dns := &fakeDNS{addresses: []string{"dead"}}
		r := dns.resolver(t)
		wantDial(t, r, false, dialTimeout)
		dns.addresses = []string{"dead", "dead too", "live"}
		wantDial(t, r, true, 2*fallbackDelay)
		*dns = fakeDNS{err: &net.DNSError{IsTimeout: true}}
		wantDial(t, r, true, 2*fallbackDelay)
		*dns = fakeDNS{err: &net.DNSError{IsNotFound: true}}
		wantDial(t, r, false, 0)
	})
}
