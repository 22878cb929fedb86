package replica

import "testing"

func TestSkipTimeIsRefusedBesideOtherMembers(t *testing.T) {
	w := newWorld(t, defaults(3, 1))
	l := w.elect()
	w.until(1000, "the leader may propose", l.replica.leads)
	if l.replica.MaySkipTime() {
		t.Error("the leader of three may skip time")
	}
	w.settle()
}
