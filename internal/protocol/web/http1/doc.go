// Package http1 is an HTTP/1.1 server that serves plain requests itself, and leaves all others to
// net/http. Both call the same http.Handler.
//
// # The problem
//
// For each request, net/http allocates a request, a response, their headers and a context, and
// starts and stops a goroutine that watches the connection. That costs more CPU time than to
// replicate a small write. docs/adr/0024-http-path.md has the figures.
//
// # Terms
//
//   - The head of a request is its request line and its header.
//   - A request is plain if its head arrives in one piece, has only the simplest syntax (head.go),
//     and is accepted by [Server.Accepts].
//   - The connection loop (conn.go) serves plain requests. It reuses one request and one response
//     writer for each connection.
//
// # The flow
//
// Every connection starts in the connection loop, which refuses nothing. If a request is not plain,
// the loop hands the connection over to net/http with that request unread (handover.go). So
// net/http alone decides what is malformed, and what an unusual request means. When net/http has
// parsed a later request that the loop can serve, the loop hijacks the connection and continues.
//
// # Handlers
//
// The handler of a plain request has these additional duties:
//
//   - It keeps no reference to the request, its URL, either header or the writer after it returns.
//     It may keep strings.
//   - It sets Content-Type and Content-Length if it writes a body. There is no chunked encoding.
//   - It stops its own goroutines. The request's context is cancelled when the client disconnects,
//     but not when the handler returns.
//
// # Goroutines
//
// While a request is blocked, a second goroutine watches its connection
// (context.go: startWatching). It ends with the response, or when the client sends more bytes.
package http1
