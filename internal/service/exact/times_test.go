package exact_test

import (
	"bytes"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/drystone-store/drystone/internal/service/exact"
)

// A command means the same on machines in all time zones, also where it counts in months. A state
// goes on with the zones that it had.
func TestZones(t *testing.T) {
	was := time.Local
	defer func() { time.Local = was }()
	zone := func(name string) *time.Location {
		z, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		return z
	}
	berlin := zone("Europe/Berlin")
	of, err := exact.For[time.Time]()
	if err != nil {
		t.Fatal(err)
	}
	january := time.Date(2030, 1, 1, 9, 0, 0, 5, time.FixedZone("", 3600))
	july := func(at time.Time) string { return at.AddDate(0, 6, 0).Format(time.RFC3339) }
	for _, time.Local = range []*time.Location{time.UTC, berlin, zone("America/New_York")} {
		var command time.Time
		if err := of.Decode(of.Append(nil, &january), &command); err != nil ||
			july(command) != "2030-07-01T09:00:00+01:00" {
			t.Errorf("in %v a command has %s, %v", time.Local, july(command), err)
		}
		for _, at := range []time.Time{
			january, january.In(berlin), january.UTC(), january.Local(),
			january.In(time.FixedZone("", -60)).UTC(), january.In(time.FixedZone("", 90)), {},
		} {
			var state bytes.Buffer
			var back time.Time
			if _, err := of.Write(&state, &at); err != nil {
				t.Fatal(err)
			}
			if err := of.Read(&state, &back); err != nil || july(back) != july(at) || !back.Equal(at) {
				t.Errorf("in %v %s becomes %s, %v", time.Local, july(at), july(back), err)
			}
			if _, differ := of.Differ(&at, &back); differ {
				t.Errorf("%v differs from %v", at, back)
			}
		}
	}
	west := january.In(time.FixedZone("", -60))
	var back time.Time
	if err := of.Decode(of.Append(nil, &west), &back); err != nil || !back.Equal(west) {
		t.Errorf("an offset of one minute to the west: %v, %v", back, err)
	}
	var state bytes.Buffer
	at := january.In(berlin)
	if _, err := of.Write(&state, &at); err != nil {
		t.Fatal(err)
	}
	unknown := bytes.Replace(state.Bytes(), []byte("Berlin"), []byte("Berlim"), 1)
	err = of.Read(bytes.NewReader(unknown), new(time.Time))
	if err == nil || !strings.Contains(err.Error(), `"Europe/Berlim", which this machine does not`) {
		t.Errorf("a zone that nobody knows: %v", err)
	}
}
