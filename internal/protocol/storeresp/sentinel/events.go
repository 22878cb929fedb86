package sentinel

import (
	"cmp"
	"fmt"
	"net"

	"github.com/drystone-store/drystone/internal/core/api"
)

// SwitchMaster is the channel of the event that announces a new master.
const SwitchMaster = "+switch-master"

// Subscription tracks which master has been announced to one client. Events are not queued: a slow
// client gets only the latest master. One goroutine at a time may use a Subscription.
type Subscription struct {
	sentinel  *Sentinel
	wake      func()
	announced *api.MemberStatus
}

// Subscribe calls wake at each change of the master, until the subscription is closed. wake must
// not block.
func (s *Sentinel) Subscribe(wake func()) *Subscription {
	s.mu.Lock()
	defer s.mu.Unlock()
	subscription := &Subscription{sentinel: s, wake: wake, announced: s.last.Load()}
	s.subscriptions[subscription] = struct{}{}
	return subscription
}

// Close ends the subscription, so that its wake function is no longer called.
func (s *Subscription) Close() {
	s.sentinel.mu.Lock()
	defer s.sentinel.mu.Unlock()
	delete(s.sentinel.subscriptions, s)
}

// Switches returns the payloads of the SwitchMaster events, one for each of the MasterNames, or nil
// if the master has not changed since the last call. local is the address that the client has
// connected to. A node's first master is announced as both the old and the new master, for clients
// that asked before there was one.
func (s *Subscription) Switches(local net.Addr) (payloads [][]byte) {
	master := s.sentinel.last.Load()
	if master == s.announced {
		return nil
	}
	oldHost, oldPort := splitAddress(cmp.Or(s.announced, master).RESP, local)
	host, port := splitAddress(master.RESP, local)
	s.announced = master
	for _, name := range MasterNames {
		payload := fmt.Appendf(nil, "%s %s %s %s %s", name, oldHost, oldPort, host, port)
		payloads = append(payloads, payload)
	}
	return payloads
}
