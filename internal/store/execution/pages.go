package execution

// Pages decides whether the reads with a COUNT in one request may return fewer entries.
//
// Programs take a short page for the last one, so a page that fits must be whole. But whether it
// fits depends on what the rest of a MULTI or script needs. So the first attempt at a request cuts
// no page. If it reaches a limit with a page beyond Budget.SpareRoom, the caller undoes it, and
// runs it once more with Cut.
type Pages struct {
	Cut    bool // a page ends where the spare room does
	Large  bool // a page has exceeded the spare room, and was not cut
	Failed bool // the request has such a page, and has reached a limit
}

// CutsPage reports whether a page that exceeds the spare room must be cut. Call it only for such a
// page.
func (x *Execution) CutsPage() bool {
	if x.Pages.Cut || !x.Rules.WholePages {
		return true
	}
	x.Pages.Large = true
	return false
}
