package statemachine

import "github.com/drystone-store/drystone/internal/core/api"

// Duplicates are normally detected when the log is applied, but a node that is out of space keeps
// writes out of the log. An api.DuplicateQuery detects them without the log, so that a retry still
// gets its stored reply.

// EncodeDuplicateQuery returns the api.DuplicateQuery for a request. The query is a batch that
// holds the request, with a fingerprint in place of its command. If the request's key is a
// node-assigned ID, the field Serial carries the command's shortPrint, for comparison with the
// original write. ignoredBits is explained at Deduplication.
func EncodeDuplicateQuery(r api.Request, ignoredBits byte) []byte {
	var print fingerprint
	if r.Identity.Key != "" || r.Identity.Session != 0 {
		print = fingerprintOf(&r, ignoredBits)
	}
	if _, _, _, isRetry := api.ParseNodeID(r.Identity.Key); isRetry {
		r.Serial = uint64(shortPrintOf(r.Kind, r.Command, ignoredBits))
	}
	r.Command = print[:]
	return api.EncodeBatch(nil, api.Batch{Requests: []api.Request{r}})
}

// duplicate answers an api.DuplicateQuery.
func (s *State) duplicate(query []byte) api.Fate {
	b, err := api.DecodeBatch(query)
	if err != nil || len(b.Requests) != 1 || len(b.Requests[0].Command) != len(fingerprint{}) {
		return api.Fate{State: api.FateAbsent}
	}
	r := &b.Requests[0]
	var result api.Result
	var found bool
	if print, id := fingerprint(r.Command), &r.Identity; id.Session == 0 {
		result, found = s.recall(r, print)
		if original, isRetry := s.originalOf(keyID{id.Scope, id.Key}); isRetry && !found {
			result, found = s.recallOriginal(r, original, shortPrint(r.Serial))
		}
	} else { // recall would renew the session, and a query must change nothing
		result, found = s.recallInSession(r, print, s.clients.find(id.Session, id.Scope))
	}
	switch {
	// A full session window is not final: in the log, the request's own Ack may move the window.
	case !found, result.Code == api.CodeWindowFull:
		return api.Fate{State: api.FateAbsent}
	case result.Outcome == api.Applied:
		return api.Fate{State: api.FateApplied, Result: result}
	}
	return api.Fate{State: api.FateRefused, Result: result}
}
