package backup

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Writes calls visit for each executed request after the start of a range, in log order, until it
// returns false. The request is valid only during the call. Duplicates and requests that the log
// refused are left out, as far as the source records that.
func (s *Source) Writes(visit func(Position, *api.Request) bool) error {
	more := true
	for i := 0; more && i < len(s.Ranges); i++ {
		r := &s.Ranges[i]
		err := r.readEntries(r.First.Index+1, r.Last.Index, func(e *Entry) bool {
			_, batches := decodeCommands(e)
			var number uint32
			for _, b := range batches {
				for j := range b.Requests {
					if _, skipped := slices.BinarySearch(e.Skipped, number); more && !skipped {
						more = visit(e.position(), &b.Requests[j])
					}
					number++
				}
			}
			return more
		})
		if err != nil {
			return err
		}
	}
	return nil
}
