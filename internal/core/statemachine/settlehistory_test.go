package statemachine_test

import (
	"bytes"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/logmodel"
)

// openTwo is how a history begins, so that there are sessions that something may happen to: those
// that ops 2 and 3 open.
func openTwo() (api.Batch, *drawnStream) {
	settings := setting(api.SettingsChange{Settings: api.Settings{MaxSessions: 3, SessionTTLMs: 500,
		MaxRequestsBytes: 5000, RequestRetentionMs: 300}})
	b := api.Batch{Node: thisNode, Boot: thisBoot, Number: 1, Requests: []api.Request{
		settings, {Kind: api.OpenSession, Serial: 1}, {Kind: api.OpenSession, Serial: 2}}}
	return b, &drawnStream{serial: 2, serials: [][]uint64{nil, {1, 2}}}
}

// names are the keys of histories. Some share a slot, once there are any, and some spell the
// node-assigned ID of a request.
var names = []string{
	"k", "1.7.3", "l", "2.7.1", "m", "1.7.4", slotA + "1", slotA + "2", slotA + "3", "1.8.1", "1.7.6",
}

var drawKey = rapid.SampledFrom(names)

var drawSession = rapid.SampledFrom([]uint64{2, 2, 2, 2, 3, 3, 3, 1, 4, 5, 6, 7, 8, 9, 10, 11, 12})

func drawInSession(t *rapid.T) api.Identity {
	return api.Identity{
		Scope:   rapid.SampledFrom([]string{"", "", "", "", "me"}).Draw(t, "scope"),
		Session: drawSession.Draw(t, "session"),
		Seq:     rapid.SampledFrom([]uint64{1, 2, 3, 4, 5, 6, 1025, 1027, 1030, 0}).Draw(t, "seq"),
		Ack:     rapid.SampledFrom([]uint64{0, 0, 1, 2, 3, 1 << 60}).Draw(t, "ack"),
		Key:     rapid.SampledFrom([]string{"", "", "", "", "k"}).Draw(t, "both"),
	}
}

func drawID(t *rapid.T) api.RequestID {
	switch rapid.IntRange(0, 2).Draw(t, "id") {
	case 0:
		return api.RequestID{
			Scope:  rapid.SampledFrom([]string{"", "", "", "me"}).Draw(t, "scope"),
			Node:   rapid.Uint64Range(1, 3).Draw(t, "node"),
			Boot:   rapid.Uint64Range(thisBoot, thisBoot+2).Draw(t, "boot"),
			Serial: rapid.Uint64Range(1, 12).Draw(t, "serial"),
		}
	case 1:
		return api.RequestID{
			Scope:   rapid.SampledFrom([]string{"", "", "me"}).Draw(t, "scope"),
			Session: drawSession.Draw(t, "session"),
			Seq:     rapid.SampledFrom([]uint64{1, 2, 3, 4, 5, 6, 1025, 1030}).Draw(t, "seq"),
		}
	}
	return api.RequestID{
		Scope: rapid.SampledFrom([]string{"", "me"}).Draw(t, "scope"),
		Key:   drawKey.Draw(t, "key"),
	}
}

// drawSettling makes a request one about sessions, or about another request.
func drawSettling(t *rapid.T, r *api.Request) {
	r.Kind = rapid.SampledFrom([]api.RequestKind{api.OpenSession, api.KeepSession, api.CloseSession,
		api.FenceRequest, api.FenceRequest, api.FenceRequest, api.FreeRequest}).Draw(t, "kind")
	if rapid.IntRange(0, 3).Draw(t, "plain") > 0 {
		r.Identity = api.Identity{Scope: r.Identity.Scope, Key: r.Identity.Key}
	}
	switch r.Kind {
	case api.OpenSession:
		r.Command = nil
	case api.KeepSession, api.CloseSession:
		r.Command = statemachine.EncodeSession(nil, drawSession.Draw(t, "of session"))
	default:
		r.Command = api.EncodeRequestID(nil, drawID(t))
	}
}

// compareSettled asks for the fate of everything that a history may have named.
func compareSettled(t *rapid.T, r *replica, m *logmodel.Log) {
	if r.Sessions() != m.Sessions() || r.StoredRequests() != m.Rows() ||
		r.RequestsBytes() != m.Bytes() {
		t.Fatalf("%d sessions, %d requests of %d bytes, not %d, %d of %d", r.Sessions(),
			r.StoredRequests(), r.RequestsBytes(), m.Sessions(), m.Rows(), m.Bytes())
	}
	var ids []api.RequestID
	for _, scope := range []string{"", "me"} {
		for _, key := range names {
			ids = append(ids, api.RequestID{Scope: scope, Key: key})
		}
		for session := uint64(1); session <= 13; session++ {
			for _, seq := range []uint64{1, 2, 3, 4, 5, 6, 1025, 1027, 1030} {
				ids = append(ids, api.RequestID{Scope: scope, Session: session, Seq: seq})
			}
		}
	}
	for node := uint64(1); node <= 3; node++ {
		for boot := uint64(thisBoot); boot <= thisBoot+3; boot++ {
			for serial := uint64(1); serial <= 14; serial++ {
				id := api.RequestID{Node: node, Boot: boot, Serial: serial}
				if ids = append(ids, id); serial <= 6 && boot <= thisBoot+1 {
					ids = append(ids, id.Alias(), api.ParseRequestID("me", id.String()))
				}
				if first := api.FirstBoot(m.Lineage); first > 0 {
					ids = append(ids, api.RequestID{Node: node, Boot: first + boot, Serial: serial})
				}
			}
		}
	}
	for _, id := range ids {
		want := m.Fate(id, m.Index)
		got := r.Answer(api.RequestQuery, api.EncodeRequestID(nil, id))
		if !bytes.Equal(got, api.EncodeFate(nil, want)) {
			f, err := api.DecodeFate(got)
			t.Fatalf("entry %d: the fate of %v (-want +got): %v\n%s", m.Index, id, err,
				cmp.Diff(want, f))
		}
	}
}
