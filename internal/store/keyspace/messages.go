package keyspace

// Message is what a command has published on a channel. It is not part of the state.
type Message struct {
	Op      uint64 // the op of the command that published it
	Channel string
	Payload []byte // it must not be modified
}

// AddMessage records a message of the current command, without copying its payload. A rollback
// drops the message.
func (e *Editor) AddMessage(m Message) { e.messages = append(e.messages, m) }

// TakeMessages returns the recorded messages, and forgets them. Call it only when their command can
// no longer be rolled back.
func (e *Editor) TakeMessages() (all []Message) {
	all, e.messages = e.messages, nil
	return all
}
