package browser

import "testing"

// After a lost reply, the form does not take its own limit for that of another client.
func TestCardLimitAfterLostReply(t *testing.T) {
	t.Parallel()
	cardTests(t)("lost", func(q cardQueue) {
		q.push("job", 1, nil)
		q.openCard("")
		q.press(".detail", "Set limit")
		q.enter("[name=concurrency]", "3")
		q.loseNextReply()
		q.press(".detail", "Save limit")
		q.says("may or may not have taken effect")
		q.press(".detail", "Save limit")
		q.says("The limit is now 3 at once.")
		q.wantCount("concurrency", q.describe("").Limit.Concurrency, 3)
	})
}
