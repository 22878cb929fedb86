package gateway

import "github.com/drystone-store/drystone/internal/core/api"

// sessionErrors are the errors of client sessions, and of fences, which cancel a pending write.
var sessionErrors = Table{{
	Code: api.CodeSessionExpired, Statuses: []int{410}, Outcomes: []Outcome{Unknown, NotApplied},
	Title: "Session expired",
	Cause: "The session was idle for longer than session_ttl_ms, was closed, or never existed.",
	Effect: "The session accepts no more writes, so this attempt had no effect. If you sent the " +
		"same write before the session ended, it may have been applied.",
	Next: "If this was the first attempt, open a new session and retry there. Otherwise, " +
		"first read the state to check whether the write was applied.",
}, {
	Code: api.CodeFenced, Statuses: []int{410}, Outcomes: notApplied,
	Title: "Request was fenced",
	Cause: "A client cancelled the request before it was applied, by fencing its idempotency key, " +
		"sequence number or ID. A fenced request is never applied.",
	Effect: NoEffect,
	Next: "To apply it after all, send it as a new request, with a new key or sequence " +
		"number.",
}, {
	Code: api.CodeReplyForgotten, Statuses: []int{410}, Outcomes: []Outcome{NotApplied, Unknown},
	Title: "Reply is no longer stored",
	Cause: "The cluster has dropped the reply that this retry needs. In a session, Drystone-Ack " +
		"has freed it. With a key that the Go client generated, the reply to a later write has " +
		"replaced it, or the key was fenced after its reply had expired. " +
		"With a request ID as the key, it was evicted because the table of replies was " +
		"full.",
	Effect: "This attempt had no effect. An earlier attempt keeps its effect.",
	Next: "Acknowledge a sequence number only after all replies up to it have arrived. Use " +
		"the next sequence number for a new request.",
}, {
	Code: api.CodeWindowFull, Statuses: []int{429}, Outcomes: notApplied,
	Title: "Session window full",
	Cause: "A session stores the replies to at most 1,024 sequence numbers above the last " +
		"acknowledged one.",
	Effect: NoEffect,
	Next: "Set Drystone-Ack to the sequence number up to which all replies have arrived, and " +
		"retry.",
}, {
	Code: api.CodeTooManySessions, Statuses: []int{429}, Outcomes: notApplied,
	Title: "Too many sessions",
	Cause: "The number of open sessions has reached the setting max_sessions, and no session is " +
		"evicted before it expires.",
	Effect: NoEffect,
	Next:   "Close unused sessions, or send requests with an Idempotency-Key instead.",
}, {
	Code: api.CodeTooManyFences, Statuses: []int{429}, Outcomes: notApplied,
	Title: "Too many fences",
	Cause: "The cluster already stores the maximum of 4,096 fences (cancellations) for requests " +
		"that have no idempotency key or session. Each fence lasts for request_retention_ms (not " +
		"counting time when all nodes are down), and at least a minute.",
	Effect: "The request was not fenced. If its outcome is unknown, it can still be applied " +
		"until its deadline.",
	Next: "Retry later, or look up the outcome with `GET /v1/requests/{id}`.",
}}
