package wire

import (
	"errors"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// Message is one thing to say to a peer: exactly one of the fields is set.
type Message struct {
	Raft *raft.Message
	Peer api.PeerMessage
}

// Version is the first byte of every body that this package writes, and the only one it reads.
const Version = 1

// What a decoder says of bytes that it cannot use; returned errors wrap one of these.
var (
	// ErrVersion: written by a version that this one does not read.
	ErrVersion = errors.New("wire: unknown version")
	// ErrMalformed: cut short, too long, or of a shape that nobody writes.
	ErrMalformed = errors.New("wire: malformed")
	// ErrTooLarge: a frame announces more than the reader takes.
	ErrTooLarge = errors.New("wire: frame too large")
	// ErrChecksum: a frame's body is not what was sent.
	ErrChecksum = errors.New("wire: checksum mismatch")
)

// The kinds of body. A number stands for its kind for ever.
const (
	kindAppendEntries = 3 // the kinds below 16 are those of raft.EncodeMessage

	kindForward      = 16
	kindRefusal      = 17
	kindReadAsk      = 18
	kindReadAnswer   = 19
	kindCall         = 20
	kindCallReply    = 21
	kindClockAsk     = 22
	kindClockReply   = 23
	kindBatchAsk     = 24
	kindBatchMissing = 25

	kindHello      = 32
	kindHelloReply = 33
	kindTally      = 34

	kindShipOffer   = 48
	kindShipHave    = 49
	kindShipChunk   = 50
	kindShipEnd     = 51
	kindShipVerdict = 52
	kindShipAlive   = 53
)

// The tagged fields of messages. Each is left out when it has nothing to say.
const (
	tagSpace    = 1 // ReadAsk, ReadAnswer: one byte
	tagLogTime  = 2 // ReadAnswer: a u64 other than 0
	tagLag      = 3 // ReadAsk: a u64 other than 0
	tagCalendar = 4 // ReadAnswer: a u64 other than 0
	tagAskTerm  = 5 // ReadAsk: a u64 other than 0
)

// The bits of a flags byte. Others are refused: a later version adds tagged fields instead.
const flagOK = 1 << 0 // ReadAnswer

func assert(ok bool, msg string) {
	if !ok {
		panic("wire: " + msg)
	}
}
