package pubsub

import "github.com/drystone-store/drystone/internal/gateway/budget"

// pieces sets the size of each claim of a charge, which is the whole budget divided by pieces.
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
	want := int(min(bytes/each, pieces*3/4)) // a burst must not stop all other requests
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
