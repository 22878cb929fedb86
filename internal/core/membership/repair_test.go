package membership

import (
	"fmt"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
)

var someDamage = &storage.DamageError{File: "mark", Detail: "checksum mismatch"}

// checked returns node 1 of a cluster of so many founders, after the check of its directory.
func checked(nodes int, r *storage.Repair, f storage.Finding) *Membership {
	all := []storage.PeerIdentity{
		{Node: 1, Incarnation: who("a"), Peer: "one"}, {Node: 2, Incarnation: who("b"), Peer: "two"},
	}
	id := storage.Identity{Node: 1, Incarnation: who("a")}.Form(all[:nodes])
	m := New(storage.Startup{Identity: id, Repair: r, Unchecked: true}, Config{})
	m.Begin()
	m.Checked(f)
	return m
}

func answerFrom(m *Membership, code wire.HelloCode, grant string) *wire.HelloReply {
	return &wire.HelloReply{
		Code: code, Grant: grant, Hello: wire.Hello{Node: 2, Cluster: m.Hello().Cluster},
	}
}

// TestRepairOnlyAfterCommit: no answer but HelloVacant from the node's own cluster touches a file.
func TestRepairOnlyAfterCommit(t *testing.T) {
	m := checked(2, nil, storage.Finding{Damage: someDamage})
	for _, r := range []*wire.HelloReply{
		nil, answerFrom(m, wire.HelloOK, "{}"), answerFrom(m, wire.HelloNotNow, ""),
		answerFrom(m, wire.HelloWiped, ""), answerFrom(m, wire.HelloUsed, ""),
		{Code: wire.HelloVacant, Hello: wire.Hello{Node: 2, Cluster: who("f")}},
	} {
		m.Effects()
		m.JoinAnswered("two", r)
		if fx := m.Effects(); fx.Step != nil || fx.Save != nil || fx.Open || fx.Join.Address != "two" {
			t.Errorf("after %+v: %+v", r, fx)
		}
	}
	m.JoinAnswered("two", answerFrom(m, wire.HelloVacant, ""))
	r := m.Effects().Step.Reset
	if r.Damaged != who("a") || !slices.Equal(r.Addresses, []string{"two"}) {
		t.Errorf("%+v", r)
	}
}

func TestRepairBacksOff(t *testing.T) {
	for attempts, want := range map[int]uint64{1: 1000, 4: 8000, 100: maxRepairBackoffMs} {
		m := checked(2, &storage.Repair{Attempt: attempts}, storage.Finding{Damage: someDamage})
		if got := m.Effects().Join.AfterMs; got != want {
			t.Errorf("after %d attempts it waits %d ms, want %d", attempts, got, want)
		}
	}
}

// TestRepairOfTornTail: an invalid last write is damage if the leader has counted it.
func TestRepairOfTornTail(t *testing.T) {
	for grant, damaged := range map[string]bool{
		`{"match":8}`: true, `{"match":7}`: false, `{}`: false,
	} {
		m := checked(2, nil, storage.Finding{Torn: someDamage, Last: 7})
		m.JoinAnswered(m.Effects().Step.Probe.Address, answerFrom(m, wire.HelloOK, grant))
		if fx := m.Effects(); m.Quarantined() != damaged || (fx.Step != nil && fx.Step.Open) == damaged {
			t.Errorf("%s: %+v", grant, fx)
		}
	}
}

// TestRepairOfOnlyMember: it stops, unless a member that its log has lost dials it.
func TestRepairOfOnlyMember(t *testing.T) {
	for _, dialled := range []bool{false, true} {
		m := checked(1, nil, storage.Finding{Damage: someDamage})
		m.Effects()
		if h := hello(2, "b"); dialled {
			h.Cluster = m.Hello().Cluster
			if m.Check(1, h).Code == wire.HelloOK {
				t.Error("a damaged node accepts a peer")
			}
		}
		m.JoinAnswered("", nil)
		fx := m.Effects()
		if dialled && fx.Join.Address != "told:b" || !dialled && fx.Step.Stop == nil {
			t.Errorf("dialled: %v; %+v", dialled, fx)
		}
	}
}

// repairingNodes returns node 1 before and after it has emptied its damaged directory. It knows
// only the address "two", and its request to that address is under way.
func repairingNodes() map[string]*Membership {
	quarantined := checked(2, nil, storage.Finding{Damage: someDamage})
	emptied := New(storage.Startup{
		Identity: storage.Identity{Node: 1, Incarnation: who("e")},
		Repair:   &storage.Repair{Cluster: quarantined.Hello().Cluster, Addresses: []string{"two"}},
	}, Config{})
	emptied.Begin()
	return map[string]*Membership{"quarantined": quarantined, "emptied": emptied}
}

// dialFrom returns the hello of a node of m's cluster that dials from an address.
func dialFrom(m *Membership, incarnation, address string) wire.Hello {
	h := hello(2, incarnation)
	h.Cluster = m.Hello().Cluster
	h.Peer = address
	return h
}

// askedAfter lets the request to an address fail, and all further ones. It returns the addresses
// that the node asks until it is back at that one.
func askedAfter(t *testing.T, m *Membership, first string) (asked []string) {
	t.Helper()
	for address := first; len(asked) <= maxAddresses; asked = append(asked, address) {
		m.JoinAnswered(address, nil)
		address = m.Effects().Join.Address
		if address == first {
			return asked
		}
	}
	t.Fatalf("the node no longer asks %s, but %q", first, asked)
	return nil
}

// TestRepairAsksMovedMembers: a node in a repair also asks the members that dial it. It ignores
// other clusters, and a node that keeps moving takes only one place in its list.
func TestRepairAsksMovedMembers(t *testing.T) {
	for state, m := range repairingNodes() {
		foreign := dialFrom(m, "f", "foreign")
		foreign.Cluster = who("f")
		outsider := dialFrom(m, "f", "outsider")
		outsider.Cluster = ""
		misdirected := dialFrom(m, "f", "misdirected")
		misdirected.To = 3
		dials := []wire.Hello{
			foreign, outsider, misdirected, dialFrom(m, "f", ""), dialFrom(m, "f", "\xff"),
		}
		for i := range 2 * maxAddresses { // an earlier directory of node 2
			dials = append(dials, dialFrom(m, "d", fmt.Sprint("removed:", i)))
		}
		dials = append(dials, dialFrom(m, "b", "moved"), dialFrom(m, "d", "removed"),
			dialFrom(m, "b", "moved"))
		for _, h := range dials {
			if m.Check(1, h).Code == wire.HelloOK {
				t.Fatalf("%s: the node accepts %+v", state, h)
			}
		}
		if got, want := askedAfter(t, m, "two"), []string{"moved", "removed"}; !slices.Equal(got, want) {
			t.Errorf("%s: the node asks %q, want %q", state, got, want)
		}
	}
}

func TestRepairBoundsItsAddresses(t *testing.T) {
	for state, m := range repairingNodes() {
		for i := range 2 * maxAddresses {
			h := dialFrom(m, "b", fmt.Sprint("dialer:", i))
			h.Incarnation = fmt.Sprintf("%032x", i)
			m.Check(1, h)
		}
		if asked := askedAfter(t, m, "two"); len(asked) != maxAddresses-1 || len(m.dialers) > len(asked) {
			t.Errorf("%s: %d further addresses, of %d dialers", state, len(asked), len(m.dialers))
		}
	}
}
