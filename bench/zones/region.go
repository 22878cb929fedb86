package zones

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
)

// Delays are the times that the simulation adds.
type Delays struct {
	Link time.Duration `json:"link_ns"` // a packet's one-way delay between two zones
	Sync time.Duration `json:"sync_ns"`
}

// Zone is one simulated availability zone, in which one node runs.
type Zone struct {
	IP      net.IP          // the address at which the other zones reach this zone
	Starter process.Starter // runs functions and starts processes inside the zone
}

// Region is a set of connected zones.
type Region struct {
	Zones []Zone

	// files are passed to the relay: first the counter of syncs, and then each zone's TUN device and
	// seccomp listener.
	files []*os.File
	relay *process.Process
}

// relayMode, as the first argument, makes a program the relay. Its settings follow.
const relayMode = "zones-relay"

// Open creates a region. The program must call RunIfRelay at its start, and the caller must call
// Close.
func Open(size int, delays Delays) (*Region, error) {
	r := new(Region)
	if err := r.start(size, delays); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// Check returns an error if this machine cannot simulate zones.
func Check() error {
	r, err := Open(1, Delays{})
	if err != nil {
		return fmt.Errorf("simulated zones need root, and Linux 5.19 with TUN devices: %w", err)
	}
	r.Close()
	return nil
}

func (r *Region) start(size int, delays Delays) error {
	if err := r.createCounter(); err != nil {
		return err
	}
	for i := range size {
		zone := Zone{IP: net.IP{10, 0, 0, byte(i + 1)}, Starter: process.NewStarter()}
		r.Zones = append(r.Zones, zone)
		if err := zone.Starter.Do(func() error { return r.isolateThread(zone.IP) }); err != nil {
			return err
		}
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	relay := exec.Command(self, relayMode, fmt.Sprintf("%d %d %d", size, delays.Link, delays.Sync))
	relay.Env = append(os.Environ(), "GOMAXPROCS=1")
	relay.ExtraFiles = r.files
	relay.Stderr = os.Stderr
	r.relay, err = r.Zones[0].Starter.Start(relay, nil)
	return err
}

// Syncs returns the number of syncs that all zones have begun.
func (r *Region) Syncs() uint64 {
	var count [8]byte
	_, _ = r.files[0].ReadAt(count[:], 0) // the file is empty before the first sync
	return binary.NativeEndian.Uint64(count[:])
}

// Close removes the zones, which kills their processes.
func (r *Region) Close() {
	if r.relay != nil {
		_ = r.relay.Kill() // if this fails, the relay ends with the thread that started it
	}
	exposed.Lock()
	defer exposed.Unlock()
	for _, zone := range r.Zones {
		maps.DeleteFunc(exposed.zones, func(_ string, z Zone) bool { return z.Starter == zone.Starter })
		close(zone.Starter)
	}
	for _, file := range r.files {
		file.Close()
	}
}

// exposed has the zone of each address that was passed to Expose.
var exposed = struct {
	sync.RWMutex
	zones map[string]Zone
}{zones: map[string]Zone{}}

// Expose registers a loopback address, so that Dial connects to it from inside this zone. No other
// zone or server of this program may use the address's port.
func (z Zone) Expose(address string) {
	exposed.Lock()
	defer exposed.Unlock()
	exposed.zones[address] = z
}

// Dial connects to an address from inside the zone that exposes it. It dials any other address in
// the ordinary way.
func Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	var dialer net.Dialer
	exposed.RLock()
	defer exposed.RUnlock()
	zone, found := exposed.zones[address]
	if !found {
		return dialer.DialContext(ctx, network, address)
	}
	err = zone.Starter.Do(func() error {
		conn, err = dialer.DialContext(ctx, network, address)
		return err
	})
	return conn, err
}
