// Package web is the HTTP protocol of a node. It parses requests into calls of the gateway, and
// encodes their results. Package gateway decides everything that is not specific to HTTP.
//
// # The problem
//
// Clients are programs, shells and browsers, and any of them may send a wrong or hostile request.
// So parsing is strict: an unknown parameter, field or header value is an error and is never
// ignored, because it might change what a write means. Every error response, even to bytes that are
// not HTTP, is an RFC 9457 problem document with the cause, the request's outcome and what to do
// next.
//
// The body of a write's response depends only on the replicated result. A retry with the same
// Idempotency-Key therefore gets the first response byte for byte, from any node.
//
// # Terms
//
//   - The [API] is the http.Handler of one node. It has the routes that every node has, and a route
//     for each operation of a service. Package storehttp adds those of the store.
//   - A [Route] is a path pattern. Each of its methods has a [Handler], and an
//     operation.Description from which the gateway takes the required role and cluster version.
//   - An [Exchange] is one request and its response. It contains the request's gateway.Call.
//
// # The flow
//
//  1. The listener accepts a connection within the node's connection limit (listener.go).
//     Package http1 reads its requests.
//  2. [API.ServeHTTP] finds the route (router.go), checks the Host and Origin headers (origin.go),
//     and asks the gateway whether the caller may use the route.
//  3. The handler reads the timeout, the session or idempotency key, the parameters and the body
//     through the Exchange. The body counts against the node's memory budget as it arrives
//     (body.go).
//  4. [Exchange.Do] runs the call, and sets the response headers from its result.
//  5. The handler sends the reply, in chunks if it is large (response.go).
//
// A method of Exchange that returns false has already sent the error response, so the handler must
// simply return.
//
// openapi.json describes the routes of every node. The tests validate each response against it.
//
// # Goroutines
//
//   - A client's stream of events has one relay, with one connection, for each other node
//     (eventrelay.go: refresh). The relays end with the stream.
//   - A fault request goes to each other node on its own goroutine, which ends with the response or
//     after 2 s (faultnodes.go: eachNode).
package web
