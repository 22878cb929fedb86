package pubsub

import "github.com/drystone-store/drystone/internal/gateway/budget"

// pieces is the number of equal parts into which a charge divides the byte budget. Each of its
// claims is one such part.
const pieces = 1024

// charge is the hub's part of the byte budget. It consists of small claims, because a large claim
// that is held for long would block the requests that need most of the budget.
type charge struct {
	budget *budget.Budget
	claims []*budget.Claim
}

// set grows or shrinks the charge to bytes, rounded down to whole claims. The charge takes at most
// three quarters of the budget.
func (c *charge) set(bytes int64) {
	each := max(1, c.budget.Size()/pieces)
	// A burst of messages must leave a part of the budget to other requests.
	want := int(min(bytes/each, pieces*3/4))
	for len(c.claims) < want {
		claim := c.budget.Claim()
		claim.Set(each)
		c.claims = append(c.claims, &claim)
	}
	for _, claim := range c.claims[want:] {
		claim.Release()
	}
	c.claims = c.claims[:want]
}
