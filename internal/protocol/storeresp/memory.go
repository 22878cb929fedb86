package storeresp

import (
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/memory"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// A connection's memory is charged to three budgets, by how long it is held:
//
//   - Its buffers are charged to the gateway.Conn, and freed when the client is quiet.
//   - A large command and its reply draw on the byte budget, until the reply has been sent.
//   - A transaction, the names of a blocked command, and the bytes behind that draw on Server.kept.
//     The client decides for how long, so they must not use up the byte budget.

// Bounds of a command or a MULTI.
const (
	maxCommandBytes = api.MaxRequestBytes // with 32 bytes for each argument or step
	minContentBytes = 6 << 20             // of names and values, which fit however full the node is
	maxWatchedBytes = 3 << 20             // with 32 bytes for each name
)

const (
	// commandCopies is how often a command is in memory: as arguments, as a step, as a request, and in
	// a batch of the log.
	commandCopies = 4
	// largeCommandBytes is the size from which a command waits for a garbage collection that is due.
	largeCommandBytes = 1 << 20
	// waitQueueBytes is about the memory of a name's wait queue.
	waitQueueBytes = 256
	// freeKeptBytes is how much a connection keeps without a claim, and the step by which that grows.
	freeKeptBytes = 4 << 10

	// uploadTimeout is how long a large command may take to arrive, while it holds memory.
	uploadTimeout = 30 * time.Second
)

var errClientLeft = notSent("the client closed the connection while the command waited for memory.")

// hasLeft reports whether the client has given up on a command that has waited for memory.
func (c *conn) hasLeft() bool { return c.queued > stalledClient && c.socket.hasEnded() }

// holdBuffers charges the connection for its buffers. Call it before waiting for the client.
func (c *conn) holdBuffers() {
	pipeline := min(c.pipeline.capacity(), 4*resp.FreeBytes) // a larger one has a claim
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
	if c.followTokens(); c.principal.Role == 0 {
		return errNoAuth
	}
	if size.Argument > resp.FreeBytes {
		// No limit is higher. The command's plan checks the limit of each value that it stores.
		if err := c.checkHashValue(size.Argument); err != nil {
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
		return c.claimCommand(size)
	}
	// EXEC holds Server.kept while it waits for the byte budget. If a queued command held that budget
	// while it waits for Server.kept, two transactions could block each other.
	c.beginUpload()
	queued := c.queued
	err := c.keep(size.Held)
	c.uploadBy = c.uploadBy.Add(c.queued - queued)
	return err
}

func (c *conn) beginUpload() {
	if c.uploadBy.IsZero() {
		c.uploadBy = time.Now().Add(uploadTimeout)
		c.socket.SetUploading(true)
	}
}

// claimCommand claims a command's memory from the byte budget.
func (c *conn) claimCommand(size resp.Size) error {
	g := c.server.Gateway
	if c.beginUpload(); c.claim.Try(commandCopies * int64(size.Held)) {
		return nil
	}
	// Partial commands could fill the budget and block each other, so wait for all that is known.
	began := time.Now()
	refusal := g.AwaitTurn(&c.claim, commandCopies*int64(max(size.Held, size.Known)), c.server.Wait)
	c.queued, c.uploadBy = c.queued+time.Since(began), c.uploadBy.Add(time.Since(began))
	if refusal != "" {
		c.claim.Release()
		return overloaded(refusal, "large commands and replies")
	}
	return nil
}

func overloaded(code api.Code, holders string) *gateway.Error {
	if code != api.CodeOverload {
		return gateway.NewError(code, "")
	}
	return gateway.NewError(code, "Other clients' "+holders+" hold the memory that this command "+
		"needs (--max-inflight-bytes).")
}

// afterCommand executes the pipeline early if it holds much memory.
func (c *conn) afterCommand() {
	if !c.multi.open { // the waits of a transaction add up
		c.queued = 0
	}
	if !c.socket.loginBy.IsZero() && c.pipeline.bytes() >= resp.FrugalBytes {
		c.flushPipeline()
		c.out.Flush()
	}
	if c.uploadBy.IsZero() && c.pipeline.bytes() < resp.FreeBytes {
		return
	}
	if !c.uploadBy.IsZero() {
		c.in.Release() // the steps have their own copy, and may wait for long
	}
	c.flushPipeline()
	c.endUpload()
}

// endUpload releases the memory of a large command.
func (c *conn) endUpload() {
	c.uploadBy = time.Time{}
	c.socket.SetUploading(false)
	c.claim.Release()
}

// keep claims memory for the transaction and so many bytes more, or returns why it cannot.
func (c *conn) keep(more int) error {
	bytes, size := int64(c.multi.bytes()+c.multi.watchedBytes+more), c.server.kept.Size()
	switch claim := bytes / freeKeptBytes * freeKeptBytes; {
	case bytes > size:
		return fmt.Errorf("ERR a transaction, or the names of a blocking command, may take at most %s "+
			"of this node's memory (--max-inflight-bytes); send less at once, or raise that limit",
			words.Size(uint64(size)))
	case claim <= c.kept.Bytes():
		c.kept.Set(claim)
	case !c.kept.Try(claim):
		began := time.Now()
		refusal := c.server.Gateway.AwaitTurn(&c.kept, claim, c.server.Wait)
		if c.queued += time.Since(began); refusal != "" {
			return overloaded(refusal, "transactions and blocked commands")
		}
	}
	return nil
}

// blockedBytes returns the memory of a blocked command with so many arguments and bytes.
func blockedBytes(arguments, content int) int {
	return arguments*waitQueueBytes + (commandCopies-1)*content
}

// checkContent returns an error if a command or a transaction has more bytes in its arguments than
// the node has room for. room caches that for one request, and is 0 at first.
func (c *conn) checkContent(bytes int, room *int) error {
	const options = 2 * resp.FreeBytes
	if bytes <= max(minContentBytes, *room)+options {
		return nil
	}
	if *room = max(minContentBytes, c.server.Gateway.RequestRoom()); bytes <= *room+options {
		return nil
	}
	return refusedAt(redis.RequestLimit, "OOM beside its data, this node has memory for a command or "+
		"a transaction of at most %s; send less at once, remove data, or give the nodes more memory",
		words.Size(uint64(*room)))
}
