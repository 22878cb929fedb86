package gateway

import "github.com/drystone-store/drystone/internal/core/api"

// Codes for failures of the node that the gateway detects itself.
const (
	CodeInternal api.Code = "internal"
	CodeBehind   api.Code = "behind"
)

// clusterErrors are the errors of a valid request that the cluster cannot serve now.
var clusterErrors = Table{{
	Code: api.CodeOutcomeUnknown, Statuses: []int{504, 409}, Outcomes: []Outcome{Unknown},
	Title: "Outcome unknown",
	Cause: "The deadline passed, or the node shut down, after the request was submitted to the " +
		"log and before its result arrived. Usually the leader failed, or no majority of the voters " +
		"is reachable.",
	Effect: "The request may have taken effect, or may do so later. The status is 504 if it has " +
		"an Idempotency-Key, which makes a retry safe. Without a key the status is 409, because " +
		"HTTP libraries retry a 504 automatically.",
	Next: "Retry on any node with the same Idempotency-Key, or with the same sequence number " +
		"in a session. For any request, `POST /v1/requests/{id}/fence` returns its outcome and " +
		"prevents it from being applied later; `GET /v1/requests/{id}` only returns the outcome.",
}, {
	Code: api.CodeOverload, Statuses: []int{429}, Outcomes: notApplied,
	Title: "Node overloaded",
	Cause: "This request would exceed the node's --max-inflight-bytes, or the node has too many " +
		"busy connections. It was rejected before it reached the log.",
	Effect: NoEffect,
	Next:   "Retry with backoff, and send fewer requests at a time.",
}, {
	Code: api.CodeNoSpace, Statuses: []int{429}, Outcomes: notApplied,
	Title: "Memory or disk full",
	Cause: "The data has reached the setting max_data_bytes, or nodes are short of memory or disk " +
		"space: either this node, or so many that no majority can store the write. A request above " +
		"1.5 MiB needs free disk space of twice its size. Reads still work, and so do writes that " +
		"free data, such as pops and deletes, unless the disk fills up completely.",
	Effect: NoEffect,
	Next: "`drystone status` shows what is full. Remove data, or add memory or disk space; " +
		"`drystone settings set max-data-bytes SIZE` raises the limit on data. Writes resume " +
		"automatically. If only one node is full, the others still accept writes.",
}, {
	Code: api.CodeTableFull, Statuses: []int{429}, Outcomes: notApplied,
	Title: "Deduplication table full",
	Cause: "Replies are stored for --request-retention, so that a retry gets the original reply. " +
		"They have reached --max-requests-bytes, and no reply is evicted before it expires.",
	Effect: NoEffect,
	Next: "Retry later. A common cause is a worker that gives each reserve a random key, " +
		"because the stored replies contain the jobs. Give a worker slot keys (slot:NAME:NUMBER), and " +
		"omit the key from requests that you will not retry. " +
		"`drystone settings set max-requests-bytes SIZE` raises the limit.",
}, {
	Code: CodeInternal, Statuses: []int{500}, Outcomes: notApplied,
	Title:  "Internal server error",
	Cause:  "The server hit a bug. Its log has the request ID and the details.",
	Effect: NoEffect,
	Next:   "Report the bug, with the error from the server's log. It is safe to retry the request.",
}, {
	Code: api.CodeNoLeader, Statuses: []int{503}, Outcomes: notApplied,
	Title: "No leader",
	Cause: "No majority of the voters is reachable, or an election is in progress. Writes and " +
		"linearizable reads need a leader. A node also refuses writes with a key for 3 s after " +
		"its process was paused for more than half the retention.",
	Effect: NoEffect,
	Next: "Retry: an election takes a moment. If the error persists, restore enough nodes for " +
		"a majority. `?consistency=stale` reads this node's local state.",
}, {
	Code: api.CodeExpired, Statuses: []int{503}, Outcomes: notApplied,
	Title:  "Deadline exceeded",
	Cause:  "The request's deadline had passed when it reached the log, so it was not executed.",
	Effect: NoEffect,
	Next:   "Retry the request.",
}, {
	Code: api.CodeDraining, Statuses: []int{503}, Outcomes: notApplied,
	Title:  "Node is shutting down",
	Cause:  "The node is finishing its requests in flight, and accepts no new ones.",
	Effect: NoEffect,
	Next:   "Retry on another node.",
}, {
	Code: api.CodeBootstrapping, Statuses: []int{503}, Outcomes: notApplied,
	Title: "Node is starting",
	Cause: "On its first start, a node waits until it has reached every node in --cluster. If " +
		"those nodes have since been removed from the cluster, it needs --join with the address of " +
		"a current member. After a restart, a node refuses requests until it has loaded its data.",
	Effect: NoEffect,
	Next: "If the node is waiting for other nodes, start them. Then retry, or use another " +
		"node.",
}, {
	Code: api.CodeQuarantined, Statuses: []int{503}, Outcomes: notApplied,
	Title: "Node is quarantined",
	Cause: "The node's log or state is damaged, or the node was removed from the cluster. It " +
		"neither votes nor serves requests. A node also returns this error if its release cannot " +
		"serve at the cluster's version.",
	Effect: NoEffect,
	Next:   "Retry on another node. `GET /v1/status` on this node gives the reason.",
}, {
	Code: CodeBehind, Statuses: []int{503}, Outcomes: notApplied,
	Title: "Node is behind",
	Cause: "The request asks for a minimum log index (the parameter `min_index` or `applied`), " +
		"and the node had not applied that index by the deadline.",
	Effect: NoEffect,
	Next:   "Retry, use another node, or check the index.",
}}

// clientErrors are the errors that the command line and the Go client generate themselves. No node
// sends them, so they have no HTTP status.
var clientErrors = Table{{
	Code: "unreachable", Outcomes: notApplied,
	Title:  "No node is reachable",
	Cause:  "The command line or the Go client could not connect to any of its endpoints.",
	Effect: NoEffect,
	Next: "Check that the nodes are running (`drystone status`), and that `--endpoints` has " +
		"their addresses.",
}, {
	Code: "no_answer", Outcomes: []Outcome{Unknown, NotApplied},
	Title: "No response",
	Cause: "A node accepted the connection, but did not respond before the timeout, or the " +
		"connection broke. The node may hang or have crashed, or the network lost the response.",
	Effect: "A write may have taken effect, or may do so later. A read has no effect.",
	Next:   "Retry a write with the same idempotency key: it cannot be applied twice.",
}, {
	Code: "cancelled", Outcomes: []Outcome{Unknown, NotApplied},
	Title: "Call cancelled",
	Cause: "The caller cancelled the call before its response arrived.",
	Effect: "A write that was already sent may have taken effect, or may do so later. A write " +
		"that was not sent has no effect.",
	Next: "Retry a write with the same idempotency key: it cannot be applied twice.",
}, {
	Code: "not_drystone", Outcomes: []Outcome{Unknown, NotApplied},
	Title:  "Unexpected response",
	Cause:  "Another program listens at the endpoint, or a proxy sent its own response.",
	Effect: "A proxy may have forwarded a write before it responded. A read has no effect.",
	Next:   "Check the addresses in `--endpoints`, and any proxy in between.",
}, {
	Code: "bad_result", Outcomes: []Outcome{Applied, NotApplied},
	Title: "Result has the wrong type",
	Cause: "A Go program called an operation by name, and the result cannot be decoded into the " +
		"variable that the program provided for it.",
	Effect: "A write was applied. A read has no effect.",
	Next: "Fix the type of the variable that receives the result. `/openapi.json` has the " +
		"schema of the result.",
}, {
	Code: "other_cluster", Outcomes: notApplied,
	Title: "Node belongs to another cluster",
	Cause: "The node at the endpoint has a different cluster ID: the address is wrong, or the " +
		"cluster was restored or recreated. That cluster has no record of earlier attempts, so it " +
		"cannot deduplicate a retried write.",
	Effect: NoEffect,
	Next: "Check the addresses in `--endpoints`. In a program, create a new client for the " +
		"new cluster.",
}}
