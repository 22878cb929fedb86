package replica

import "testing"

func TestSkipTimeIsRefusedBesideOtherMembers(t *testing.T) {
	w := newWorld(t, defaults(3, 1))
	l := w.elect()
	w.until(1000, "the leader may propose", l.replica.leads)
	before := l.replica.clock
	if _, skipped := l.replica.SkipTime(1000); skipped || l.replica.clock != before {
		t.Errorf("the leader of three moved its clock from %+v to %+v", before, l.replica.clock)
	}
	w.settle()
}
