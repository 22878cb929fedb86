package backup

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// Entries calls visit for each entry that the source has from index first to last, until it returns
// false. The entry is valid only during the call.
func (s *Source) Entries(first, last uint64, visit func(*Entry) bool) (err error) {
	for i, more := 0, true; more && err == nil && i < len(s.Ranges); i++ {
		r := &s.Ranges[i]
		err = r.readEntries(max(first, r.First.Index+1), min(last, r.Last.Index), func(e *Entry) bool {
			more = visit(e)
			return more
		})
	}
	return err
}

// Requests returns the requests of all batches of the entry, including the skipped ones.
func (e *Entry) Requests() (all []api.Request) {
	_, batches := decodeCommands(e)
	for _, b := range batches {
		all = append(all, b.Requests...)
	}
	return all
}

// IsSkipped reports whether the source records that a request was not executed. request is an index
// into the result of Requests.
func (e *Entry) IsSkipped(request int) bool {
	_, found := slices.BinarySearch(e.Skipped, uint32(request))
	return found
}

// Extend appends a part of the entry e to the selection, for a restore that stops within e. e must
// be the entry that follows the selection. kept holds the requests to include, and writesLeftOut is
// the number of writes at the end of e that they omit.
//
// The appended entry gets the term of e plus writesLeftOut, so that each way of truncating e has
// its own term. Otherwise nodes would treat different restored data as equal, because they compare
// it by index and term (storage.Origin).
func (s *Selection) Extend(e *Entry, kept []api.Request, writesLeftOut int) {
	content, batches := decodeCommands(e)
	content.Batches = nil
	for _, b := range batches {
		if len(kept) == 0 {
			break
		}
		n := min(len(b.Requests), len(kept))
		b.Requests, kept = kept[:n], kept[n:]
		content.Batches = append(content.Batches, api.EncodeBatch(nil, b))
	}
	cut, earlier := e.Entry, s.Entries
	cut.Term, cut.Data = e.Term+raft.Term(writesLeftOut), api.EncodeEntry(nil, content)
	s.Last = Position{uint64(cut.Index), uint64(cut.Term), e.Time}
	s.Entries = func(yield func(raft.Entry, error) bool) {
		for e, err := range earlier {
			if !yield(e, err) || err != nil {
				return
			}
		}
		yield(cut, nil)
	}
}
