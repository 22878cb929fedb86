package node

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
)

// Load reads the directory, which may take long. It returns once the node takes part, or waits for
// others. After an error, close the node. Close ends Load early.
func (n *Node) Load() error {
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		return nil
	}
	n.membership.Begin()
	listensAlone := n.membership.ListensAlone()
	fx := n.carryOut()
	n.aside.Add(1) // Close waits
	n.mu.Unlock()
	defer n.aside.Done()
	if err := n.enter(fx); err != nil || !listensAlone {
		return err
	}
	return n.awaitLoneFounding()
}

// loading is how far a start is that reads the log and the newest snapshot.
type loading struct {
	read     atomic.Int64 // bytes of the directory's files
	restored atomic.Int64 // bytes of the snapshot, once all files have been read
	snapshot atomic.Int64 // how large it is; 0: it is not its turn
}

func (l *loading) String() string {
	const mb = 1e6
	if all := l.snapshot.Load(); all > 0 {
		return fmt.Sprintf("this node is loading its snapshot: %d %% of %.0f MB",
			min(99, 100*l.restored.Load()/all), float64(all)/mb)
	}
	return fmt.Sprintf("this node is reading its data directory: %.0f MB so far",
		float64(l.read.Load())/mb)
}

// errClosed ends what a closed node need not finish.
var errClosed = errors.New("the node was closed")

// content is a snapshot on its way into the state, until the node is closed.
type content struct {
	io.Reader
	of *Node
}

func (c content) Read(b []byte) (int, error) {
	select {
	case <-c.of.closing:
		return 0, errClosed
	default:
	}
	n, err := c.Reader.Read(b)
	c.of.loading.restored.Add(int64(n))
	return n, err
}
