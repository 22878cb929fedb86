// Package overview finds the queues that are in trouble, and sorts all queues of a node.
//
// The store lists queues only by name, so a sorted page needs a scan of all of them. The scan reads
// the node's own state, and causes no log entry. Three bounds keep it from delaying writes. Each
// read covers only 250 queues, so the node applies entries between two reads. A node runs one scan
// at a time, and for at most half of the time, however many clients ask. A scan ends after
// [MaxQueues] queues. The result is thus not a snapshot of one moment.
//
// The store does not record when a job was last done. A queue therefore counts as stuck if its jobs
// have waited long and no recent lease exists. The same holds for an instant in a healthy backlog,
// between a worker's ack and its next reserve. So such queues are read again after 300 ms, and are
// stuck only if no job has left them.
//
// # Goroutines
//
// [Scanner.Scan] runs on the goroutine of the request. A timer then admits the next scan.
package overview
