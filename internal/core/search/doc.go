// Package search finds the members of a cluster that have moved to another address. It does no I/O,
// starts no goroutine and reads no clock.
//
// # The problem
//
// The log records an address for each member, but only a majority can change that record. If the
// nodes restart at other addresses, as pods do, they must find each other before they have a
// majority.
//
// # The terms
//
// An inquiry asks an address which node listens there. It carries nothing about the sender, so it
// has no effect on a stranger (a node that is not the expected member). A miss is a dial that has
// not led to a connection. A hint is an address that is worth an inquiry:
//
//   - each address of --cluster, whichever member advertises it;
//   - the address from which the missing member last dialed this node;
//   - the address of each peer that this node reaches. The peer's answer lists where it reaches the
//     missing member, and that address becomes a hint too.
//
// An address at which a member answers becomes the route to that member. A route lasts as long as
// the process, and never enters the log.
//
// # The flow
//
// Package membership checks every hello, and passes only its conclusions to a [Search]:
//
//	s.Missed(miss, facts)      a dial has failed; the result has the inquiries to send
//	s.Answered(answer, facts)  an inquiry has ended; the result reports whether a route is new
//	s.Route(node)              where to dial a member, in preference to its recorded address
//
// The search has no timer. The transport dials a missing member again and again, and each failed
// dial repeats the inquiries that have ended.
//
// A member may also have to search for its own address (own.go). The scripts in testdata show both
// searches step by step.
package search
