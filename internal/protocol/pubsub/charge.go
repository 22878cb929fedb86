package pubsub

import "github.com/drystone-store/drystone/internal/gateway/budget"

// pieces is into how many claims a charge would split the whole budget.
const pieces = 1024

// charge is the hub's part of the byte budget. It consists of small claims, because a large claim
// that is held for long would block the requests that need most of the budget.
type charge struct {
	budget *budget.Budget
	claims []*budget.Claim
}

// set makes the charge so many bytes, rounded down to whole claims.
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
