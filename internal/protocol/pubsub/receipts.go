package pubsub

import (
	"cmp"
	"hash/maphash"
)

// maxReceipts is the number of entries at which receipts.newer becomes receipts.older. A full map
// takes about a MiB.
const maxReceipts = 1 << 14

// receipts stores how many subscriptions have received each recent message, for the reply to
// PUBLISH. Messages without a receiver are left out. Counting only at the time of the reply would
// miss a subscriber that leaves as soon as it has its message.
type receipts struct {
	newer, older map[receipt]int
	olderTo      uint64 // the last op in older
	forgottenTo  uint64 // the last op whose receipts may have been dropped
}

// receipt is the key of a receiver count: the op that published, and the hash of the channel.
type receipt struct{ op, channelHash uint64 }

var receiptSeed = maphash.MakeSeed()

func receiptOf(op uint64, channel string) receipt {
	return receipt{op, maphash.String(receiptSeed, channel)}
}

func (r *receipts) add(op uint64, channel string, count int) {
	if r.newer == nil {
		r.newer = map[receipt]int{}
	}
	if r.newer[receiptOf(op, channel)] = count; len(r.newer) == maxReceipts {
		*r = receipts{older: r.newer, olderTo: op, forgottenTo: r.olderTo}
	}
}

func (r *receipts) lookUp(op uint64, channel string) (count int, known bool) {
	key := receiptOf(op, channel)
	return cmp.Or(r.newer[key], r.older[key]), op > r.forgottenTo
}
