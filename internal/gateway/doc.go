// Package gateway is the request path of a node: everything that a request goes through, whatever
// its protocol.
//
// # The problem
//
// Between a parsed request and the log lie decisions that must be the same for HTTP, for a call
// within the process, and for any later protocol: who may do what, whether all members support the
// operation, how much memory the request may hold, and what the caller may safely do after a
// failure. A protocol only parses requests and encodes results. If a second protocol would need a
// piece of logic too, it belongs here. This package does not import net/http.
//
// # Terms
//
//   - An operation is described once, by an [operation.Description]: its role, the names that it
//     touches, the cluster version that it needs, and whether it reads, blocks or is idempotent.
//   - A [Call] is one request for an operation, with its argument, deadline and identity. The
//     identity is an idempotency key or a sequence number in a session; it makes retries safe.
//   - A [Principal] is the authenticated caller. [Gateway.Authenticate] finds it by its token.
//   - The byte budget limits the memory of all request bodies and replies in flight. A call's claim
//     is the part of the budget that it has reserved.
//   - The [Outcome] of a failed call is not_applied, applied or unknown. An [Error] carries it,
//     with a code from the one error [Table] and advice on retrying.
//   - A trial is the first attempt at a request, with low limits. A long request needs more steps
//     (the unit of work that max-script-steps limits) than a trial has. It waits for the node's
//     long-request turn, which one request holds at a time.
//   - On a node that requires tokens, a connection is anonymous until it presents a known token. A
//     connection is charged while it holds more memory than an ordinary request needs.
//
// # The flow
//
// A protocol gets a call from [Gateway.NewCall], and reserves memory for the request's body with
// [Call.ClaimBody]. [Call.Do] then takes the call through these steps:
//
//  1. The permission check verifies that the caller may use the operation (principal.go).
//     The token's name is the scope of the call's identity (scope.go).
//  2. The version gate rejects commands that an older member could not execute (version.go).
//  3. Memory for the reply is reserved from the byte budget (budget.go).
//  4. The call submits a [node.Attempt] (execute.go), and submits it again if its reply or script
//     needs a higher limit (escalation.go). A blocking call joins the node's wait queue (wait.go).
//  5. The node's result becomes a [Result] or an [Error] (outcome.go).
//
// The protocol encodes the result or error, and calls [Call.Finish].
//
// Do runs on the connection's goroutine, and blocks until the node has the result. The node
// enforces deadlines, so a call needs no goroutine, timer or context of its own. Only slow paths,
// such as waiting for the byte budget, create a timer. A protocol with pipelines packs the commands
// that have arrived into one call: see [ProtocolOptions].
//
// [Connections] limits the number of client connections, so that the node does not run out of file
// descriptors. Every protocol accepts its connections through it.
//
// # Threats and defences
//
// SECURITY.md says who is trusted with what. These defences enforce it, here and in the protocols:
//
//   - Forged peers. The peer port requires mutual TLS 1.3 before it reads any message, and then
//     checks the peer's cluster ID.
//   - Bypassed permissions. All requests pass through one permission check, including the Redis
//     commands in transactions and scripts. TestPermissionMatrix tests it on every HTTP route.
//   - Control of the node through commands. Scripts cannot do I/O, there are no Redis modules, and
//     CONFIG SET changes nothing. Fault injection needs --enable-faults and the role admin.
//   - A faked failover. The Sentinel commands need no token, but no client may publish on the
//     channels that redirect other clients to a new leader.
//   - Spying on other callers. A 401 or 403 response does not reveal whether a key, stack or route
//     exists, and a caller cannot read or fence the requests of another token's name.
//   - Leaked tokens. A node stores only their hashes. Tokens never appear in logs, status reports,
//     events, metrics, errors or suggested commands.
//   - Exhaustion without a token. A node sends 401 before it reads a request's body. A client has
//     5 seconds for its TLS handshake, its HTTP headers or its AUTH. Unauthenticated connections
//     get a small share of the memory, and are closed first at the connection limit.
//   - Malicious websites. A node checks the Host header, refuses cross-origin writes, and uses no
//     cookies (internal/protocol/web/origin.go: checkOrigin). The Redis port closes a connection
//     that sends a line beginning with POST or Host:, so an HTTP request cannot carry commands.
//   - Scripts in stored data. The dashboard renders data as text, and its Content-Security-Policy
//     allows only its own files.
//
// # Where to look
//
//   - Accepting and revoking tokens (tokens.go: SetTokens).
//   - Checking a caller's permission (principal.go: authorize).
//   - Finding the owner of a request ID (scope.go: scopeOf), and recording it in the replicated
//     state (internal/core/statemachine/owners.go: recordOwners).
//   - Deciding whether to use a changed certificate (auth/certs/review.go: review).
//   - Choosing the connection to close at the connection limit (eviction.go: nextVictim).
//   - Reserving memory for a connection (connmemory.go: updateClaim), a request's body
//     (budget.go: ClaimBody) and its reply (budget.go: raiseReplyLimit).
//   - Choosing the retry advice for an unknown outcome (outcome.go: UnknownOutcome).
//   - Detecting a long request (internal/store/redis/trial.go: LimitTrial), and making it wait for
//     its turn (longrequestturn.go: awaitLongTurn).
//   - Refusing a write at the quota before it enters the log (space.go: checkQuota).
//   - Freezing the state for an export (export.go: FreezeExport), or building it from a backup
//     (internal/command/recoverycmd/replay.go: ViewSource).
//
// # Goroutines
//
// The gateway has no goroutines of its own. A timer ends the pause after a long script.
package gateway
