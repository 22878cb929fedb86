package host

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// sleepers returns a queue with a sleeping request for each letter: a pop for p, and a pausable
// reserve for r.
func sleepers(letters string) (*waitQueues, []*waiter) {
	qs := &waitQueues{}
	var all []*waiter
	for _, letter := range letters {
		w := newWaiter(api.RequestID{})
		w.Wait = &api.Wait{Pausable: letter == 'r'}
		w.unseen = 1
		qs.join(w, []string{"q"}, 0)
		qs.sleep(w, 0)
		all = append(all, w)
	}
	return qs, all
}

// wantAwake compares the requests with letters, which are in upper case for those that are awake.
func wantAwake(t *testing.T, all []*waiter, want string) {
	t.Helper()
	var got string
	for _, w := range all {
		letter := map[bool]string{false: "p", true: "r"}[w.Wait.Pausable]
		if w.step != sleeping {
			letter = strings.ToUpper(letter)
		}
		got += letter
	}
	if got != want {
		t.Errorf("the requests are %s, want %s", got, want)
	}
}

func limitedOffer(count, room int) statemachine.Offer {
	return statemachine.Offer{Name: "q", Count: count, Limited: true, Room: room}
}

func TestLimitedOfferWakesPopsAndReservesApart(t *testing.T) {
	for want, offer := range map[string]statemachine.Offer{
		"rPrPrp": limitedOffer(2, 0),
		"RpRprp": limitedOffer(0, 2),
		"RPrPrP": limitedOffer(9, 1),
	} {
		qs, all := sleepers("rprprp")
		qs.offer(1, offer)
		wantAwake(t, all, want)
	}
}

func TestLimitedWakeUpPassesToTheSameKind(t *testing.T) {
	qs, all := sleepers("prrppr")
	qs.offer(1, limitedOffer(1, 1))
	qs.leave(all[0], false)
	wantAwake(t, all[1:], "RrPpr")
	qs.leave(all[1], false)
	wantAwake(t, all[2:], "RPpr")
	qs.offer(2, statemachine.Offer{Name: "q", Count: 1}) // the limit is removed
	qs.leave(all[3], false)
	wantAwake(t, all[4:], "PR")
}

// A reserve would otherwise go through the log again and again while a producer pushes.
func TestLimitedOfferWakesARefusedReserveOnlyForRoom(t *testing.T) {
	for want, offer := range map[string]statemachine.Offer{
		"rP": limitedOffer(1, 0),
		"Rp": limitedOffer(0, 1),
	} {
		qs, all := sleepers("rp")
		qs.offer(1, limitedOffer(1, 1))
		qs.offer(2, offer)
		for _, w := range all {
			w.unseen = 2
			qs.sleep(w, 1)
		}
		wantAwake(t, all, want)
	}
}
