package localcluster

import "time"

// StableElection is the election timeout for a test that is not about elections. It is long enough
// that a busy machine does not depose a leader. It rarely slows a test down, because nodes campaign
// early in a new cluster, and after the leader's connections have closed.
const StableElection = 1500 * time.Millisecond

// SegmentBytes is the size of the log's segments for a test that is not about their size. A node
// fills a spare segment and a reserve with zeros in advance. At the default size these are 72 MiB,
// and writing them takes longer than most tests do.
const SegmentBytes = 1 << 20
