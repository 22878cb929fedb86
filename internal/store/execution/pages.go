package execution

// Pages decides whether the reads with a COUNT in one request may return fewer entries than they
// ask for. The result of such a read is called a page. A page that is shortened for lack of space
// is "cut".
//
// Clients assume that a short page is the last one, so a page that fits into the reply must be
// complete. But whether it fits depends on how much the rest of a MULTI or script needs. So the
// first attempt at a request cuts no page. If that attempt reaches a limit, and one of its pages
// has exceeded Budget.SpareRoom, the caller rolls it back and runs the request again with Cut set.
type Pages struct {
	Cut    bool // shorten each page to fit into Budget.SpareRoom
	Large  bool // a page has exceeded Budget.SpareRoom, and was not cut
	Failed bool // Large is set and the request has reached a limit, so it must run again
}

// CutsPage reports whether a page (the result of a read with COUNT) must be shortened to fit into
// Budget.SpareRoom. Call it only for a page that does not fit, because it sets Pages.Large when it
// returns false.
func (x *Execution) CutsPage() bool {
	if x.Pages.Cut || !x.Rules.WholePages {
		return true
	}
	x.Pages.Large = true
	return false
}
