package overview

import (
	"bytes"
	"cmp"
	"math"
)

// Order compares two queues, like cmp.Compare. Scan sorts equal queues by database, name and group.
type Order func(a, b *Queue) int

// Orders has the orders by the names that the API uses.
var Orders = map[string]Order{
	"trouble":  byTrouble,
	"name":     func(a, b *Queue) int { return cmp.Compare(a.Name, b.Name) },
	"db":       func(a, b *Queue) int { return cmp.Compare(a.Database, b.Database) },
	"waiting":  func(a, b *Queue) int { return cmp.Compare(b.Size, a.Size) },
	"reserved": func(a, b *Queue) int { return cmp.Compare(b.Reserved, a.Reserved) },
	"delayed":  func(a, b *Queue) int { return cmp.Compare(b.Delayed, a.Delayed) },
	"dead":     func(a, b *Queue) int { return cmp.Compare(b.Dead, a.Dead) },
	"kept":     func(a, b *Queue) int { return cmp.Compare(b.Kept, a.Kept) },
	"oldest":   byOldest,
}

// byTrouble treats all healthy queues as equal, so that their rows stay in place while their counts
// change.
func byTrouble(a, b *Queue) int {
	if a.Trouble == NoTrouble && b.Trouble == NoTrouble {
		return 0
	}
	return cmp.Or(cmp.Compare(b.Trouble, a.Trouble), byOldest(a, b))
}

func byOldest(a, b *Queue) int { return cmp.Compare(waitingSince(a), waitingSince(b)) }

func waitingSince(q *Queue) uint64 {
	if q.Size == 0 {
		return math.MaxUint64
	}
	return q.Since
}

// compare is the total order of a request's result.
func (r *Request) compare(a, b *Queue) int {
	order := r.Order(a, b)
	if order == 0 {
		order = cmp.Or(cmp.Compare(a.Database, b.Database), cmp.Compare(a.Name, b.Name),
			bytes.Compare(a.Value, b.Value))
	}
	if r.Reverse {
		return -order
	}
	return order
}
