// Package health derives what a node reports about itself: its health, its warnings, its rows for
// the members, and its log lines about outages.
//
// A [View] has all the inputs. Package membership fills in who the node is and what it knows of its
// peers. The node, or the simulator, adds the state of Raft, the applier, the disk and the heap. So
// the simulator checks the same status that users read.
//
// # Where to look
//
//   - The order in which causes of bad health are reported (view.go: health).
//   - Deciding that a voter does not respond (view.go: isSilent).
//   - Deciding that a voter would help a write (availability.go: Observe), and that one may stop
//     (stopping.go: Judge).
//   - Logging a lost majority once (outages.go: Observe).
package health
