// Command parcels is the service of TestReleasedRoll, which builds it with the last release and
// with this tree. The variable TEST_PARCELS_TYPES selects the input type of its write, so one
// binary stands for several releases of the service.
package main

import (
	"log"
	"os"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/service/application"
)

type address struct{ City string }

type sender struct {
	City  string
	Floor int
}

type recipient struct {
	City  string
	Floor int
}

// destination is the constraint for the type of parcel.To.
type destination interface{ floor() int }

func (address) floor() int { return 0 }

func (r recipient) floor() int { return r.Floor }

type parcel[From any, To destination] struct {
	ID   string
	From From
	To   To
}

// depot is the state, which has the same type in all releases.
type depot struct {
	Counts map[string]int // how often each ID was sent
	Floors map[string]int // the floor of the recipient by ID, unless it is zero
}

func send[From any, To destination](d *depot, _ *drystone.Context, p parcel[From, To]) (int, error) {
	if d.Counts == nil {
		d.Counts = map[string]int{}
		d.Floors = map[string]int{}
	}
	d.Counts[p.ID]++
	if floor := p.To.floor(); floor != 0 {
		d.Floors[p.ID] = floor
	}
	return len(d.Counts), nil
}

func main() {
	app := drystone.New[depot]("parcels")
	switch types := os.Getenv("TEST_PARCELS_TYPES"); types {
	case "split":
		drystone.Write(app, "send", send[sender, address])
	case "nested":
		drystone.Write(app, "send", send[sender, recipient])
	default:
		log.Fatalf("TEST_PARCELS_TYPES has the unknown value %q", types)
	}
	drystone.Read(app, "depot", func(d *depot, _ *drystone.Context, _ drystone.None) (depot, error) {
		return *d, nil
	})
	drystone.Read(app, "count", func(d *depot, _ *drystone.Context, _ drystone.None) (int, error) {
		return len(d.Counts), nil
	})
	application.Of(app).CompareInterval = 20 * time.Millisecond
	app.Main()
}
