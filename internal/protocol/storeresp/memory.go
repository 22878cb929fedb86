package storeresp

import (
	"time"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/memory"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// A connection's memory is charged to three budgets, by how long it is held:
//
//   - Its buffers are charged to the gateway.Conn, and freed when the client is quiet.
//   - A large command and its reply draw on the byte budget, until the reply has been sent.
//   - A transaction, the names that a blocked command waits for, and the input that arrives behind
//     a blocked command draw on Server.kept. The client decides how long they are held, so they
//     must not use up the byte budget.

// Size limits for one command, or for one transaction.
const (
	maxCommandBytes = api.MaxRequestBytes // each argument or step counts 32 bytes extra
	minContentBytes = 6 << 20             // every node accepts this many bytes of arguments
	maxWatchedBytes = 3 << 20             // each watched name counts 32 bytes extra
)

const (
	// commandCopies is the number of copies of a command in memory: as arguments, as a step, as a
	// request, and in a batch of the log.
	commandCopies = 4
	// largeCommandBytes is the size above which admit first runs a garbage collection, if the heap is
	// near its limit (memory.MakeRoom).
	largeCommandBytes = 1 << 20
	// waitQueueBytes is the approximate memory of the wait queue for each name that a command blocks
	// on.
	waitQueueBytes = 256
	// freeKeptBytes is how much a connection may hold without a claim on Server.kept. The claim grows
	// in multiples of it.
	freeKeptBytes = 4 << 10

	// uploadTimeout is how long a large command may take to arrive, while it holds memory.
	uploadTimeout = 30 * time.Second
)

var errClientLeft = notSent("the client closed the connection while the command waited for memory.")

// holdBuffers charges the connection for its buffers. Call it before waiting for the client.
func (c *conn) holdBuffers() {
	// The charge for the pipeline is capped, because the memory of a larger pipeline is already
	// claimed from the byte budget.
	pipeline := min(c.pipeline.capacity(), 4*resp.FreeBytes)
	c.socket.HoldInput(c.in.Bytes() + cap(c.out.Bytes()) + pipeline)
}

// shrink frees the buffers between two commands.
func (c *conn) shrink() {
	c.in.Shrink()
	if c.out.Shrink(); len(c.pipeline.commands) == 0 {
		c.pipeline = batch{}
	}
	c.holdBuffers()
}

// admit decides whether a command may take more memory. It implements resp.Reader.Admit.
func (c *conn) admit(size resp.Size) error {
	c.login.followTokens()
	if c.login.principal.Role == 0 {
		return errNoAuth
	}
	if size.Argument > resp.FreeBytes {
		// The purpose of the argument is not known yet, so check it against the highest value limit,
		// which is the limit for a value in a hash. Planning later checks each value against its own
		// limit.
		if err := c.server.checkHashValue(size.Argument); err != nil {
			return err
		}
	}
	if size.Known > maxCommandBytes {
		return errCommandTooLarge
	}
	if size.Known > largeCommandBytes {
		defer memory.MakeRoom(int64(size.Known))
	}
	if !c.multi.open {
		return c.memory.claimCommand(size)
	}
	// Inside MULTI, a command claims its memory from Server.kept, and not from the byte budget. EXEC
	// holds Server.kept while it waits for the byte budget, so claiming the two in the opposite order
	// here could deadlock two transactions.
	c.memory.beginUpload()
	queued := c.memory.queued
	err := c.keep(size.Held)
	c.memory.uploadBy = c.memory.uploadBy.Add(c.memory.queued - queued)
	return err
}

// afterCommand executes the pipeline early if it holds much memory.
func (c *conn) afterCommand() {
	if !c.multi.open { // in a transaction, the waits for memory add up across commands
		c.memory.queued = 0
	}
	if !c.socket.loginBy.IsZero() && c.pipeline.bytes() >= resp.FrugalBytes {
		c.flushPipeline()
		c.out.Flush()
	}
	if c.memory.uploadBy.IsZero() && c.pipeline.bytes() < resp.FreeBytes {
		return
	}
	if !c.memory.uploadBy.IsZero() {
		// Free the arguments now. The planned steps have their own copy, and executing them may take
		// long.
		c.in.Release()
	}
	c.flushPipeline()
	c.memory.endUpload()
}

// keep sets the connection's claim on the budget Server.kept to the memory of the transaction and
// its watched names, plus the number of bytes in more. It returns an error if that memory is not
// available.
func (c *conn) keep(more int) error {
	return c.memory.keep(int64(c.multi.bytes() + c.multi.watchedBytes + more))
}

// blockedBytes returns the memory that a blocked command holds. arguments is the number of its
// arguments, and content is their total size.
func blockedBytes(arguments, content int) int {
	return arguments*waitQueueBytes + (commandCopies-1)*content
}

// checkContent returns an error if the node lacks the memory for a command or a transaction whose
// arguments have the given total size. *room caches the largest size that the node can accept,
// between the calls for one transaction. It must be 0 at the first call.
func (s *Server) checkContent(bytes int, room *int) error {
	const options = 2 * resp.FreeBytes
	if bytes <= max(minContentBytes, *room)+options {
		return nil
	}
	if *room = max(minContentBytes, s.Gateway.RequestRoom()); bytes <= *room+options {
		return nil
	}
	return refusedAt(redis.RequestLimit, "OOM beside its data, this node has memory for a command or "+
		"a transaction of at most %s; send less at once, remove data, or give the nodes more memory",
		words.Size(uint64(*room)))
}
