package library

import (
	"context"
	"encoding/binary"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

// The floor is a baseline that does only the work that no durable log of three nodes can avoid. The
// first node sends each batch of commands to the others, and all three write it to a preallocated
// file. When the batch is durable on the first node and on one follower, the first node applies it
// and wakes the callers. There are no elections, terms, checksums, timeouts, snapshots or recovery,
// and any error ends the process.

func openFloor(c Config) (Log, error) {
	file, err := CreateRing(c.Dir)
	if err != nil {
		return nil, err
	}
	if c.Index > 0 {
		listener, err := net.Listen("tcp", c.Peers[c.Index])
		if err != nil {
			return nil, err
		}
		go func() { log.Fatal(follow(listener, file)) }()
		return floorFollower{}, nil
	}
	l := &floorLeader{file: file, done: make(chan struct{}), acknowledged: make(chan uint64, 64)}
	l.pending.L = &l.mu
	for _, address := range c.Peers[1:] {
		follower, err := net.Dial("tcp", address)
		for ; err != nil; follower, err = net.Dial("tcp", address) {
			time.Sleep(10 * time.Millisecond) // the follower has not started yet
		}
		l.followers = append(l.followers, follower)
		go func() { log.Fatal(l.readAcknowledgements(follower)) }()
	}
	go func() { log.Fatal(l.replicate()) }()
	return l, nil
}

type floorLeader struct {
	file         *Ring
	followers    []net.Conn
	acknowledged chan uint64 // receives the total number of bytes that a follower has made durable

	mu       sync.Mutex
	pending  sync.Cond     // signals that commands is not empty
	commands []byte        // the next batch
	done     chan struct{} // closed when the next batch has been applied
}

func (l *floorLeader) Leads(context.Context) bool { return true }

func (l *floorLeader) Propose(_ context.Context, command []byte) error {
	l.mu.Lock()
	l.commands = append(l.commands, command...)
	done := l.done
	l.mu.Unlock()
	l.pending.Signal()
	<-done
	return nil
}

// takeBatch waits for commands, and returns them with the channel on which their callers wait. The
// next batch is collected in buffer.
func (l *floorLeader) takeBatch(buffer []byte) (batch []byte, done chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.commands) == 0 {
		l.pending.Wait()
	}
	batch, done = l.commands, l.done
	l.commands, l.done = buffer[:0], make(chan struct{})
	return batch, done
}

func (l *floorLeader) replicate() error {
	var (
		s                = State{}
		batch            []byte
		done             chan struct{}
		sent, replicated uint64
	)
	for {
		batch, done = l.takeBatch(batch)
		for _, follower := range l.followers {
			if _, err := follower.Write(batch); err != nil {
				return err
			}
		}
		if err := l.file.Append(batch); err != nil {
			return err
		}
		for sent += uint64(len(batch)); replicated < sent; {
			replicated = max(replicated, <-l.acknowledged)
		}
		s.applyAll(batch)
		close(done)
	}
}

func (l *floorLeader) readAcknowledgements(follower net.Conn) error {
	for message := make([]byte, 8); ; {
		if _, err := io.ReadFull(follower, message); err != nil {
			return err
		}
		l.acknowledged <- binary.LittleEndian.Uint64(message)
	}
}

// follow runs a follower. It repeatedly makes the commands that have arrived durable with one
// write, acknowledges them, and applies them.
func follow(listener net.Listener, file *Ring) error {
	leader, err := listener.Accept()
	if err != nil {
		return err
	}
	s, buffer, message := State{}, make([]byte, 8192*commandBytes), make([]byte, 8)
	for durable := uint64(0); ; {
		n, err := leader.Read(buffer)
		if partial := n % commandBytes; err == nil && partial > 0 {
			_, err = io.ReadFull(leader, buffer[n:n+commandBytes-partial])
			n += commandBytes - partial
		}
		if err != nil {
			return err
		}
		if err := file.Append(buffer[:n]); err != nil {
			return err
		}
		durable += uint64(n)
		binary.LittleEndian.PutUint64(message, durable)
		if _, err := leader.Write(message); err != nil {
			return err
		}
		s.applyAll(buffer[:n])
	}
}

// floorFollower is the Log of a follower. The embedded Log is nil, because the benchmark proposes
// only on the leader.
type floorFollower struct{ Log }

func (floorFollower) Leads(context.Context) bool { return false }

// Ring is a log file that is written once with zeros, and then overwritten again and again, so that
// a durable write changes no metadata.
type Ring struct {
	*os.File
	offset int64
}

const ringBytes = 32 << 20

// CreateRing creates the file in dir.
func CreateRing(dir string) (*Ring, error) {
	path := filepath.Join(dir, "log")
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	// Write the zeros in small pieces. After large writes, Linux would cache the file in large units
	// (folios), which make the later small writes slower.
	zeros := make([]byte, 4096)
	for range ringBytes / len(zeros) {
		if _, err := file.Write(zeros); err != nil {
			return nil, err
		}
	}
	if err := file.Sync(); err != nil {
		return nil, err
	}
	synchronous, err := os.OpenFile(path, os.O_WRONLY|syscall.O_DSYNC, 0)
	return &Ring{File: synchronous}, err
}

// Append writes data after the previous write, or at the start of the file if it does not fit
// there. It returns when data is durable.
func (r *Ring) Append(data []byte) error {
	if r.offset+int64(len(data)) > ringBytes {
		r.offset = 0
	}
	n, err := r.WriteAt(data, r.offset)
	r.offset += int64(n)
	return err
}
