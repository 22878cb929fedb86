package keyspace

// Message is what a command has published on a channel. It is not part of the state.
type Message struct {
	Op      uint64 // of the command
	Channel string
	Payload []byte // it must not be modified
}

// AddMessage records a message of the current command, without copying its payload. A rollback
// drops the message.
func (e *Editor) AddMessage(m Message) { e.messages = append(e.messages, m) }

// TakeMessages returns the recorded messages, and forgets them. Their command must be final.
func (e *Editor) TakeMessages() (all []Message) {
	all, e.messages = e.messages, nil
	return all
}
