package storeresp

import (
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/gateway/budget"
)

// claims holds a connection's claims on the node's memory budgets; see memory.go.
type claims struct {
	server *Server
	socket *socket

	command  budget.Claim  // for a large command and its reply, from the byte budget
	kept     budget.Claim  // for a transaction or a blocked command, from Server.kept
	uploadBy time.Time     // when a large command must have arrived; zero if there is none
	queued   time.Duration // how long the command or transaction has waited for memory
}

// hasLeft reports whether the client has given up on a command that has waited for memory.
func (m *claims) hasLeft() bool { return m.queued > stalledClient && m.socket.hasEnded() }

func (m *claims) beginUpload() {
	if m.uploadBy.IsZero() {
		m.uploadBy = time.Now().Add(uploadTimeout)
		m.socket.SetUploading(true)
	}
}

// endUpload releases the memory of a large command.
func (m *claims) endUpload() {
	m.uploadBy = time.Time{}
	m.socket.SetUploading(false)
	m.command.Release()
}

// claimCommand claims a command's memory from the byte budget.
func (m *claims) claimCommand(size resp.Size) error {
	g := m.server.Gateway
	m.beginUpload()
	if m.command.Try(commandCopies * int64(size.Held)) {
		return nil
	}
	// Wait for the whole known size of the command, and not only for the part that has arrived.
	// Otherwise partial commands could fill the budget and block each other.
	began := time.Now()
	refusal := g.AwaitTurn(&m.command, commandCopies*int64(max(size.Held, size.Known)), m.server.Wait)
	m.queued += time.Since(began)
	m.uploadBy = m.uploadBy.Add(time.Since(began))
	if refusal != "" {
		m.command.Release()
		return overloaded(refusal, "large commands and replies")
	}
	return nil
}

// keep sets the connection's claim on Server.kept to bytes, rounded down to a multiple of
// freeKeptBytes. It may wait for the memory, and returns an error if it does not get it.
func (m *claims) keep(bytes int64) error {
	size := m.server.kept.Size()
	switch claim := bytes / freeKeptBytes * freeKeptBytes; {
	case bytes > size:
		return fmt.Errorf("ERR a transaction, or the names of a blocking command, may take at most %s "+
			"of this node's memory (--max-inflight-bytes); send less at once, or raise that limit",
			words.Size(uint64(size)))
	case claim <= m.kept.Bytes():
		m.kept.Set(claim)
	case !m.kept.Try(claim):
		began := time.Now()
		refusal := m.server.Gateway.AwaitTurn(&m.kept, claim, m.server.Wait)
		m.queued += time.Since(began)
		if refusal != "" {
			return overloaded(refusal, "transactions and blocked commands")
		}
	}
	return nil
}

func (m *claims) release() {
	m.command.Release()
	m.kept.Release()
}

func overloaded(code api.Code, holders string) *gateway.Error {
	if code != api.CodeOverload {
		return gateway.NewError(code, "")
	}
	return gateway.NewError(code, "Other clients' "+holders+" hold the memory that this command "+
		"needs (--max-inflight-bytes).")
}
