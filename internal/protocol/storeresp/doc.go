// Package storeresp serves the store over the Redis protocol. It handles everything that belongs to
// a connection: parsing, pipelines, MULTI, AUTH and blocking. Package redis turns the data commands
// into operations, and their replies into RESP. The gateway does the rest, as for HTTP.
//
// # The flow
//
// A connection has one goroutine. It parses all commands that have arrived, and plans each: a plan
// has the command's steps, which are encoded operations, and a function that formats their replies.
// A command that the node answers by itself, such as PING, has its finished reply instead. Plans
// collect in a batch, which the goroutine then executes as one request: a write if any step is one,
// and otherwise a linearizable read. It sends the replies, and waits for more (conn.go: serve). So
// a pipeline takes effect in order, costs one round, and is refused as a whole or not at all.
//
// MULTI collects its plans in a second batch. EXEC, WATCH, ONCE, blocking commands and commands
// that change the connection first execute the commands before them, and then run alone.
//
// # Terms
//
// A local reply is a reply that the node produces by itself, without a step. A command group is the
// part of a batch that goes to the gateway as one call. A view is a frozen copy of the state, from
// which a read with a large reply or a script is answered (dispatch.View).
//
// A refusal is an error which means that a command was not applied. A pop is a command that removes
// items, so that only its reply has them. If that reply reaches no client, the node puts the items
// back with a write that is called a return. A handover is a planned change of the master, during
// which writes are held back; see package sentinel.
//
// # When a command is sent again
//
// Nearly every command reaches the node once. It is sent again only if it has had no effect, and
// each cause is handled in one place:
//
//   - Splitting. A command group has stopped early, or cannot run as a whole. flushPipeline makes
//     new groups of the commands without a reply.
//   - Retrying. The cluster has an outage. retryThroughOutage repeats the same call after a
//     backoff, but only for pops, or with --resp-wait. A blocking command is also retried while the
//     node is overloaded (executeBlocking), and after a change of the master (doBlocking).
//   - Escalating. A reply or a script has exceeded the low limits of its first attempt. The gateway
//     raises them within the one call, so this package does not see it.
//
// # Honest outcomes
//
// Clients retry TRYAGAIN, CLUSTERDOWN and LOADING by themselves, and some resend a whole pipeline
// if its first reply is one of them. So these errors mean that nothing was applied, and all
// commands that have arrived behind a refused command are refused too. A write whose outcome is
// unknown gets UNKNOWN, before the clients' own timeouts. A connection whose commands have been
// refused for a second, or that was blocked at a node that is cut off, is closed, so that its
// client reconnects. For pops and blocking commands, during a planned stop, and with --resp-wait,
// which is on by default, the node closes the connection instead of sending such an error:
// outage.go has the table. By default, a write that is not idempotent, such as INCR, still gets
// UNKNOWN, because its client would resend it after a close (resend.go).
//
// # How to read it
//
//	server, conn, client       accepting; the loop; what other goroutines see of a connection
//	socket, stream, output     bytes, with read-ahead; TLS; the buffer of replies
//	memory, claims             what a connection may hold; its share of the budgets
//	login, refusal             its token; its state after a refusal
//	outage, call, stop         when a request waits, fails or is closed; carrying that out; a stop
//	resend                     answering a write before its client times out and resends it
//	handover                   holding back writes while the master changes as planned
//	leaving, outbox, returns   whether a client has left; its unwritten items; putting them back
//	commands, handle, plan     the connection's own commands; taking one; adding it to a batch
//	batch, execute, format     collecting plans; running them; passing on their replies
//	multi, session, info       transactions; the connection's own commands; those about the node
//	databases                  SELECT, and the counts of INFO
//	subscribe, feed, channels  subscriptions; sending their messages; counting them
//	sentinel, events           the command SENTINEL; subscribing to its events
//	sentinelport               the port that has little else
//	stats, slowlog             counting commands and refusals; the command SLOWLOG
//	errors, cursors            the gateway's errors; the names that SCAN's cursors stand for
//
// Two subpackages work without access to connections. Package sentinel chooses the master, and
// carries out its handover. Package stats has the counters, the slow log and the reply to INFO.
//
// # Where to look
//
//   - Turning Redis commands into a request (execute.go: newCall).
//   - Charging a connection for its memory (memory.go: keep).
//   - Ending a connection after a refusal (refusal.go: readRefused).
//   - Whether a command waits, fails or loses its connection in an outage (outage.go: policyOf),
//     and at a planned stop (stop.go: Stop).
//   - Waiting with a write while the master changes (handover.go: awaitHandover), and announcing
//     the new master (events.go: announce).
//   - Putting back a popped item that reached no client (returnsender.go: sendAll), and the store's
//     part in that (internal/store/redis/returns.go: returnPops).
//   - Timing a command (internal/store/execution/stopwatch.go: Stop), and recording it as slow
//     (slowlog.go: operations) or refused (stats.go: recordRefusal).
//   - Sending published messages to a subscriber (feed.go: readOrDeliver).
//
// # Goroutines
//
// Each connection has a goroutine. In addition:
//
//   - Background goroutines check for a new master, watch for outages, and put undelivered items
//     back (server.go: Serve). They own the items that are not back yet, and end when the server
//     shuts down.
//   - While a connection is blocked in a command or a write, a second goroutine owns the socket's
//     reads (socket.go: readAhead).
//   - While a subscriber waits in a blocking command, a second goroutine owns the socket's writes,
//     and delivers the messages (feed.go: deliverWhileBlocked).
package storeresp
