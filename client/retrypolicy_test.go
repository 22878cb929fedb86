package client

import "testing"

func TestDecisions(t *testing.T) {
	read := call{}
	keyed := call{write: true, key: "k"}
	keyless := call{write: true}
	byName := call{write: true, key: "k", byName: true}
	fail := func(status int, code, outcome string) Error {
		return Error{Status: status, Code: code, Outcome: outcome}
	}
	const no, unknown = OutcomeNotApplied, OutcomeUnknown
	for name, c := range map[string]struct {
		call          call
		err           Error
		awaitsUpgrade bool
		want          decision
		holdsForAll   bool
	}{
		"no leader":             {call: keyed, err: fail(503, codeNoLeader, no), want: retryCall},
		"no answer":             {call: keyed, err: fail(0, CodeNoAnswer, unknown), want: retryCall},
		"no answer, no key":     {call: keyless, err: fail(0, CodeNoAnswer, unknown), want: endCall},
		"unreachable, no key":   {call: keyless, err: fail(0, CodeUnreachable, no), want: retryCall},
		"invalid":               {call: keyed, err: fail(400, codeBadRequest, no), want: endCall},
		"blocked":               {call: byName, err: fail(503, codeNotReady, no), want: keepWaiting},
		"an older release":      {call: byName, err: fail(404, codeNotFound, no), want: dropEndpoint},
		"an unknown route":      {call: keyed, err: fail(404, codeNotFound, no), want: endCall},
		"another cluster":       {call: keyed, err: fail(0, CodeOtherCluster, no), want: dropEndpoint},
		"a wrong certificate":   {call: keyed, err: Error{isEndpointUnusable: true}, want: dropEndpoint},
		"a proxy without nodes": {call: keyed, err: fail(502, CodeNotDrystone, unknown), want: retryCall},
		"another server": {
			call: keyed, err: fail(404, CodeNotDrystone, unknown), want: dropEndpoint,
		},
		"a proxy that reloads": {
			call: keyed, err: Error{Status: 404, Code: CodeNotDrystone, isFromProxy: true}, want: retryCall,
		},
		"a rollout": {
			call: keyed, err: fail(503, codeNeedsUpgrade, no), awaitsUpgrade: true, want: retryCall,
		},
		"no rollout":   {call: keyed, err: fail(503, codeNeedsUpgrade, no), want: endCall},
		"a full table": {call: keyed, err: fail(429, codeTableFull, no), want: retryCall},
		"a full table, for a call that frees it": {
			call: call{write: true, key: "k", makesRoom: true}, err: fail(429, codeTableFull, no),
			want: endCall,
		},
		"an invalid read": {
			call: read, err: fail(400, codeBadRequest, no), want: endCall, holdsForAll: true,
		},
		"executed": {
			call: keyed, err: fail(404, codeNoSuchStack, OutcomeApplied), want: endCall, holdsForAll: true,
		},
		"fenced": {call: keyed, err: fail(409, codeFenced, no), want: endCall, holdsForAll: true},
		"rejected by an application": {
			call: byName, err: Error{Status: 503, Refused: true}, want: endCall, holdsForAll: true,
		},
	} {
		if got := decide(&c.call, &c.err, c.awaitsUpgrade); got != c.want {
			t.Errorf("%s: the decision is %d, want %d", name, got, c.want)
		}
		if got := holdsForAllAttempts(&c.call, &c.err); got != c.holdsForAll {
			t.Errorf("%s: the error holds for all attempts: %v", name, got)
		}
	}
}
