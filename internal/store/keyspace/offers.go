package keyspace

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// offer is a statemachine.Offer with the number of the database that its name belongs to.
type offer struct {
	statemachine.Offer
	database int
}

// Offer records a wake-up for the requests that may be blocked on a name, whose object has received
// count items. Call it right after the items were added.
func (e *Editor) Offer(name string, count int) {
	e.pendingOffer(name).Count += count
	e.onItemsAdded(name, uint64(count))
}

// offerRoom records a wake-up for count blocked reserves, because a stack's limit now allows that
// many more deliveries.
func (e *Editor) offerRoom(l *List, count uint64) {
	if count > 0 {
		e.pendingOffer(l.name).Room += int(count)
	}
}

// pendingOffer returns the last offer if it is for the name, and otherwise adds an empty offer.
func (e *Editor) pendingOffer(name string) *offer {
	if n := len(e.offers); n > 0 {
		last := &e.offers[n-1]
		if last.Name == name && last.database == e.selected && last.Class == 0 {
			return last
		}
	}
	e.offers = append(e.offers, offer{statemachine.Offer{Name: name}, e.selected})
	return &e.offers[len(e.offers)-1]
}

// AppendOffers moves the pending offers to dst. If ifFilled is true, it drops the offers for
// objects that no longer have items. It may select another database.
func (e *Editor) AppendOffers(dst []statemachine.Offer, ifFilled bool) []statemachine.Offer {
	for _, offer := range e.offers {
		if offer.Class == GroupWaitClass && offer.Name == "" {
			dst = append(dst, offer.Offer)
			continue
		}
		toGroups := false
		e.Select(offer.database)
		if ifFilled && offer.Class != GroupWaitClass {
			o := e.Find(offer.Name)
			if o.Size == 0 || o.Value != nil {
				continue
			}
			offer.Class, toGroups = o.Type.WaitClass(), o.Type == Stream && e.hasGroups(offer.Name)
		}
		if e.stacks.paused > 0 {
			l, found := e.Stack(offer.Name)
			offer.Paused = found && l.Paused()
		}
		if l, isLimited := e.limitedStack(offer.Name); isLimited && offer.Class == 0 {
			offer.Limited = true
			offer.Room = min(offer.Room, int(e.Reservable(l))) // the command itself may have reserved some
		}
		offer.Name = operation.QueueName(offer.database, offer.Name)
		dst = append(dst, offer.Offer)
		if toGroups {
			offer.Class = GroupWaitClass
			dst = append(dst, offer.Offer)
		}
	}
	e.offers = emptied(e.offers)
	return dst
}

// TrimOffers lowers each offer for a stack to the number of items that the stack has now. It may
// select another database.
func (e *Editor) TrimOffers(offers []statemachine.Offer) {
	for i := range offers {
		offer := &offers[i]
		if offer.Class != 0 {
			continue
		}
		database, name := operation.SplitQueueName(offer.Name)
		e.Select(database)
		items := 0
		if l, found := e.Stack(name); found {
			items = int(l.Size())
		} else if e.Taken(name) {
			continue // a blocked pop must report the wrong type
		}
		offer.Count = min(offer.Count, items)
		offer.Room = min(offer.Room, items)
	}
}
