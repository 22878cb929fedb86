package localcluster

import "time"

// StableElection is the election timeout of a test that is not about elections. It is so long that
// a busy machine does not depose a leader. Nodes do not wait for it in a new cluster, or after the
// leader's connections have closed.
const StableElection = 1500 * time.Millisecond
