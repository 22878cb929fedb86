package client

// backlogReserves is after how many full reserves of one job a worker assumes a backlog.
const backlogReserves = 16

// backlogEstimate decides whether a reserve can do without a long poll. A long poll begins with a
// round of reads, while a reserve that does not wait costs a log entry even if it finds nothing.
// A worker with one slot cannot see a backlog, so it risks that entry once in 16 jobs.
type backlogEstimate struct{ fullReserves int }

func (b *backlogEstimate) isLikely() bool { return b.fullReserves == backlogReserves }

// observe takes how many jobs a reserve has asked for, and how many it has got.
func (b *backlogEstimate) observe(asked, got int) {
	switch {
	case got > 1:
		b.fullReserves = backlogReserves
	case got == asked:
		b.fullReserves = min(b.fullReserves+1, backlogReserves)
	default:
		b.fullReserves = 0
	}
}
