package store

import "github.com/drystone-store/drystone/internal/store/keyspace"

// Listener receives published messages, in the goroutine that applies the log. It must not block.
type Listener interface {
	// Published receives the messages of one command that has taken effect. It may keep the slice.
	Published([]keyspace.Message)
	// Skipped is called when a snapshot replaces log entries. The listener will not receive the
	// messages that those entries published.
	Skipped()
}

// Listen sets the listener. Call it before the first command.
func (s *Store) Listen(l Listener) { s.listener = l }

func (s *Store) sendMessages() {
	if messages := s.x.TakeMessages(); len(messages) > 0 && s.listener != nil {
		s.listener.Published(messages)
	}
}

func (s *Store) skipMessages() {
	if s.listener != nil {
		s.listener.Skipped()
	}
}
