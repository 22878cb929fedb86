package drystonetest

import (
	"encoding/json"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

type count struct {
	N  int
	At time.Time
}

func counting[In any]() *drystone.App[count] {
	a := drystone.New[count]("count")
	drystone.Write(a, "add", func(s *count, _ *drystone.Context, _ In) (int, error) {
		s.N++
		return s.N, nil
	})
	return a
}

func TestRetiredWrite(t *testing.T) {
	a := counting[int]()
	a.Upgrade(2, nil)
	old := drystone.Write(a, "old", func(s *count, ctx *drystone.Context, _ int) (int, error) {
		if ctx.Version >= 2 {
			return 0, errors.New("use add")
		}
		s.N++
		return 0, nil
	})
	Inputs(t, old, nil)
	Check(t, a)
}

func TestUpgradeOfTheTimer(t *testing.T) {
	with := func(d time.Duration) *drystone.App[count] {
		a := counting[int]()
		a.Timer(func(*count, *drystone.Context) time.Duration { return d })
		return a
	}
	finds(t, func() { Upgrade(t, with(time.Second), with(time.Minute)) }, "timer")
}

func TestTimerReadsClock(t *testing.T) {
	a := counting[int]()
	a.Timer(func(_ *count, ctx *drystone.Context) time.Duration {
		return time.Duration(time.Now().Year()) * time.Hour
	})
	finds(t, func() { Check(t, a) }, "timer")
}

func TestJitter(t *testing.T) {
	a := counting[int]()
	a.Timer(func(_ *count, ctx *drystone.Context) time.Duration {
		return time.Second + time.Duration(ctx.Rand().IntN(100))*time.Millisecond
	})
	Check(t, a)
}

func TestSimulatedCalendar(t *testing.T) {
	a := drystone.New[count]("count")
	a.Upgrade(2, func(s *count, ctx *drystone.Context) { s.At = ctx.Now })
	drystone.Write(a, "hit", func(s *count, ctx *drystone.Context, _ int) (int, error) {
		if ctx.Now.Before(s.At.AddDate(0, -1, 0)) {
			panic("began " + s.At.String() + ", now is " + ctx.Now.String())
		}
		return 0, nil
	})
	Check(t, a)
}

func TestMachineReadClock(t *testing.T) {
	a := counting[int]()
	now := drystone.Read(a, "now", func(_ *count, ctx *drystone.Context, _ int) (int, error) {
		return int(ctx.LogTime), nil
	})
	m := NewMachine(a)
	m.Advance(time.Hour)
	if d, _ := now.Call(t.Context(), m, 0); d != 0 {
		t.Errorf("a read sees %v, though nothing was written", d)
	}
}

func TestAddressAsInput(t *testing.T) { Check(t, counting[struct{ IP net.IP }]()) }
func TestNumberAsInput(t *testing.T)  { Check(t, counting[struct{ N json.Number }]()) }

type color int

var colors = []string{"red", "green"}

func (c color) MarshalText() ([]byte, error) { return []byte(colors[c]), nil }
func (c *color) UnmarshalText(b []byte) error {
	if *c = color(slices.Index(colors, string(b))); *c < 0 {
		return errors.New("no color")
	}
	return nil
}

func TestEnumAsInput(t *testing.T) {
	Check(t, counting[struct{ C color }]())
}

func TestUpgradeTriesNewWrites(t *testing.T) {
	now := counting[int]()
	drystone.Write(now, "shut", func(*count, *drystone.Context, int) (int, error) {
		return 0, errors.New("closed")
	})
	finds(t, func() { Upgrade(t, counting[int](), now) }, "shut never succeeded")
}
