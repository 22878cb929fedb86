// Package warning collects a node's problems that need an operator's attention but stop nothing,
// such as a certificate that expires soon. Each is logged once, and shown in the node's status for
// as long as it lasts.
package warning

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
)

// Board holds the current warnings of one node, by subject. It is safe for concurrent use. A nil
// Board ignores warnings.
type Board struct {
	log *slog.Logger

	mu       sync.Mutex
	messages map[string]string
}

// NewBoard returns an empty board that logs to log.
func NewBoard(log *slog.Logger) *Board {
	return &Board{log: log, messages: map[string]string{}}
}

// Set raises the warning about a subject, or updates its message. It logs the message only when the
// warning is raised, so a caller may call it periodically, with figures that change. A message
// that several subjects share, as when one file has two uses, is logged and shown once.
func (b *Board) Set(subject, message string) {
	if b == nil {
		return
	}
	b.mu.Lock()
	_, raised := b.messages[subject]
	raised = raised || slices.Contains(slices.Collect(maps.Values(b.messages)), message)
	b.messages[subject] = message
	b.mu.Unlock()
	if !raised {
		b.log.Warn(message)
	}
}

// Clear removes the warning about a subject, and reports whether there was one.
func (b *Board) Clear(subject string) bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	_, raised := b.messages[subject]
	delete(b.messages, subject)
	return raised
}

// Messages returns the current warnings, ordered by subject.
func (b *Board) Messages() (messages []string) {
	if b == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, subject := range slices.Sorted(maps.Keys(b.messages)) {
		if message := b.messages[subject]; !slices.Contains(messages, message) {
			messages = append(messages, message)
		}
	}
	return messages
}
