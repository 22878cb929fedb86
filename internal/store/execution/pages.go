package execution

// Pages decides whether the reads with a COUNT in one request may return fewer entries than they
// ask for. The result of such a read is a page, and to shorten it is to cut it.
//
// Clients assume that a short page is the last one, so a page that fits into the reply must be
// complete. But whether it fits depends on how much the rest of a MULTI or script needs. So the
// first attempt at a request cuts no page. If that attempt reaches a limit, and one of its pages
// has exceeded Budget.SpareRoom, the caller rolls it back and runs the request again with Cut set.
type Pages struct {
	Cut    bool // pages are cut at Budget.SpareRoom
	Large  bool // a page has exceeded Budget.SpareRoom, and was not cut
	Failed bool // Large is set and the request has reached a limit, so it must run again
}

// CutsPage reports whether a page that exceeds Budget.SpareRoom must be cut. If not, it sets
// Pages.Large, so call it only for such a page.
func (x *Execution) CutsPage() bool {
	if x.Pages.Cut || !x.Rules.WholePages {
		return true
	}
	x.Pages.Large = true
	return false
}
