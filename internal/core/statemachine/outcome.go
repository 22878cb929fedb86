package statemachine

import "github.com/drystone-store/drystone/internal/core/api"

// Outcome is the result of one call of a Machine. It is not the outcome that a client sees
// (applied, not applied or unknown). Most machines set only Reply. The State copies Reply and
// Offers before the next call, so the machine may reuse their memory.
type Outcome struct {
	// Reply is the encoded reply to a command or query.
	Reply []byte
	// LongReply replaces Reply if a command's reply is too long to be built in one piece. Only a
	// machine with Metering may set it.
	LongReply *api.Rope
	// View is a frozen copy of the machine's data. A query returns it if building the reply would
	// delay the next entry for too long. The caller then builds the reply from the copy.
	View any

	// Refusal is the reason why the machine has undone the command, or NotRefused.
	Refusal Refusal
	// Provisional means that the command has changed nothing, and that its reply asks the client to
	// retry in another form. The reply is not stored under the request's idempotency key.
	Provisional bool

	// Cost estimates the bytes that a machine with Metering has copied, hashed or returned.
	Cost int
	// Steps measures the computation of a machine with Metering, even for a refused command.
	Steps int64
	// ExtraOps counts the ops after Context.Op that the machine has used, for example as unique IDs.
	// The request's api.Result has the last of these ops.
	ExtraOps uint64

	// Offers wake the blocked requests that may now succeed.
	Offers []Offer
}

// Refusal is the reason why a machine did not execute a command. A refused command changes nothing
// and uses no op, and its reply is discarded.
type Refusal uint8

// The reasons for a refusal.
const (
	NotRefused    Refusal = iota
	OverAllowance         // Outcome.Cost exceeds Context.Allowance
	OutOfSteps            // the command needs more steps than Context.Trial or EntryFull allows
	OverQuota             // the command adds data, and the data has reached its quota
)

// Offer announces new data for blocked requests (Traits.MustWait). Offers are not replicated state.
type Offer struct {
	Name   string // the name, such as a stack's, on which the requests wait
	Count  int    // how many requests the new data may satisfy
	Class  uint8  // which kind of request can use the data; see api.Wait.Class
	Paused bool   // the queue is paused, so requests with api.Wait.Pausable stay asleep

	// Limited means that the stack limits its deliveries, so the requests with api.Wait.Pausable can
	// take only a part of the data. The field Room is then the number of such requests to wake, and
	// Count applies only to the other requests.
	Limited bool
	Room    int
}

// collectOffers keeps an outcome's offers for EntryDone. It merges consecutive offers for the same
// requests.
func (s *State) collectOffers(offers []Offer) {
	if !s.reportsWakeUps {
		return
	}
	for _, offer := range offers {
		last := len(s.offers) - 1
		if last >= 0 && s.offers[last].Name == offer.Name && s.offers[last].Class == offer.Class {
			s.offers[last].Count += offer.Count
			s.offers[last].Paused = offer.Paused
			s.offers[last].Limited = offer.Limited
			s.offers[last].Room += offer.Room
		} else {
			s.offers = append(s.offers, offer)
		}
	}
}
