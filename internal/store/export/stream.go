package export

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

var (
	consumers = &list{"consumers", (*lineWriter).writeConsumer}
	pending   = &list{"pending", (*lineWriter).writePending}
)

func formatID(member string) string { return string(redis.StreamIDOf(member).Text()) }

// writeStream writes a stream's entries, and then its consumer groups. In the opposite order, a
// worker that claims pending entries during the import would find them missing from the stream, and
// would drop them as deleted.
func (x *exporter) writeStream(o *keyspace.Object) {
	d := x.data.Dict(o.Type, o.Name)
	x.head.extra = fmt.Sprintf(`,"last_id":"%s"`, formatID(d.Head))
	// entries_added and max_deleted_id are details, unless the stream has consumer groups.
	if x.details || d.GroupCount() > 0 {
		if d.Added > uint64(d.Len()) {
			x.head.extra += fmt.Sprintf(`,"entries_added":%d`, min(d.Added, maxNumber))
		}
		if id := formatID(d.MaxDeleted); id != "0-0" {
			x.head.extra += fmt.Sprintf(`,"max_deleted_id":"%s"`, id)
		}
	}
	var pairs []string
	x.writeDict(o, entries, func(id, encoded string) bool {
		values := codec.NewDecoder([]byte(encoded))
		pairs = pairs[:0]
		for range values.Count(1) {
			pairs = append(pairs, values.String())
		}
		return x.add(element{label: formatID(id)}, pairs...)
	})
	for g := range d.Groups("") {
		if x.writeGroup(&d, g); x.failed {
			return
		}
	}
}

func (x *exporter) writeGroup(d *keyspace.Dict, g *keyspace.Group) {
	idleMs := func(since int64) uint64 { return uint64(max(0, int64(x.data.Now)-since)) }
	x.head.group = g
	x.beginList(consumers)
	for name, c := range g.Consumers() {
		if !x.add(element{idleMs: idleMs(c.SeenAt)}, name) {
			return
		}
	}
	if x.writeListLine(); g.PendingCount() == 0 {
		return
	}
	x.beginList(pending)
	for id, p := range g.PendingFrom("") {
		e := element{label: formatID(id), idleMs: idleMs(p.DeliveredAt), deliveries: p.Deliveries}
		if e.deleted = !d.Has(id); !x.add(e, p.Consumer) {
			return
		}
	}
	x.writeListLine()
}

func (w *lineWriter) writeGroupField(g *keyspace.Group) {
	w.raw(`,"group":{"name":`)
	w.writeString(g.Name)
	if w.raw(`,"last_id":"`, formatID(g.LastID), `"`); g.Read >= 0 {
		w.raw(`,"entries_read":`)
		w.writeNumber(min(uint64(g.Read), maxNumber))
	}
	w.raw("}")
}

func (w *lineWriter) writeConsumer(e *element) {
	w.raw(`{"name":`)
	w.writeSingle(e)
	w.writeUnlessZero("idle_ms", min(e.idleMs, maxNumber))
	w.raw("}")
}

func (w *lineWriter) writePending(e *element) {
	w.raw(`{"id":"`, e.label, `","consumer":`)
	w.writeSingle(e)
	w.writeUnlessZero("idle_ms", min(e.idleMs, maxNumber))
	if w.writeUnlessZero("deliveries", min(e.deliveries, maxNumber)); e.deleted {
		w.raw(`,"deleted":true`)
	}
	w.raw("}")
}
