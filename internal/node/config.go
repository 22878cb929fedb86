package node

import (
	"cmp"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"time"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/base/suspension"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/node/faults"
	"github.com/drystone-store/drystone/internal/node/transport"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// What is sent to a peer travels in frames, and no entry may be larger than one: it could never
// be replicated, and neither could anything behind it. An entry is of about maxEntryBytes at most,
// unless single requests are larger; it may then hold two, its leader's and a forwarded one.
const (
	maxFrameBytes = 64 << 20
	maxEntryBytes = 4 << 20

	// What is under way to one peer. It shares a link, and in the end a disk, with what must not
	// wait, so a message is small, and all are no more than a fast disk syncs in a heartbeat.
	maxAppendBytes   = 256 << 10
	maxAppends       = 64
	maxInflightBytes = 2 * maxEntryBytes
)

// MaxValueBytes is the most that Settings.MaxValueBytes may be.
const MaxValueBytes = api.MaxRequestBytes

// Config is what a node is started with. Zero values take the defaults of the command line.
type Config struct {
	ID      uint64            // this node's; 0 if the cluster is to assign one: see Node.ID
	Cluster map[uint64]string // peer addresses h:p by node number; own entry included
	Join    []string          // with an empty directory: ask the nodes here to be let in
	Hints   []string          // every address of --cluster, at any of which any member may be
	Dir     string            // data directory; created, and locked while in use

	// Waits makes a node with an empty directory and without Join wait until a cluster adds it.
	Waits bool
	// Name is the node's name among the members, or "". It must pass members.CheckName.
	Name string

	PeerListen    string       // where peers connect to
	PeerListener  net.Listener // used, and closed, instead of PeerListen when not nil
	HTTPListen    string       // told to others when AdvertiseHTTP is empty; served by the caller
	AdvertisePeer string       // what others are told; the listen address when empty
	AdvertiseHTTP string
	AdvertiseRESP string
	// AddressSource is that of AdvertisePeer. Unless it is stated, a member advertises the entry of
	// Hints at which it answers.
	AddressSource membership.AddressSource
	// Dial, if not nil, opens every connection to a peer, and a peer address may be any string.
	Dial transport.DialFunc
	// AdvertiseSentinel is the address of the port that is only a sentinel, if there is one.
	AdvertiseSentinel string

	Heartbeat     time.Duration // a leader speaks at least this often
	Election      time.Duration // the election timeout is drawn from [Election, 2·Election)
	DiskTimeout   time.Duration // a leader whose write hangs longer gives up leadership
	ApplyTimeout  time.Duration // likewise if it lags longer in applying the log
	Compare       time.Duration // between comparisons of states; see statemachine.Hashing.Compared
	MemoryBytes   int64         // of the process, at the start; 0: not known
	UnsafeNoFsync bool          // acknowledges what a power cut may take back
	SegmentBytes  int64
	TrailingBytes int64        // log kept behind a snapshot, so that a short absence needs none
	SnapshotBytes int64        // snapshot after so many bytes of log …
	MaxInflight   int64        // bytes of waiting requests; more is refused before the log
	SnapshotCount uint64       // … or so many entries, and only if the log outweighs the snapshot
	Settings      api.Settings // of a new cluster; afterwards they are replicated
	Machine       func() statemachine.Machine
	Engine        replica.EngineKind // the consensus; zero: replica.Native
	Service       string             // the name of the application, by which restored data is checked
	Version       string
	Flags         map[string]string // shown in the status
	Logger        *slog.Logger

	// HasDatabase says that the machine is external, and HasPosition that its database has the state
	// of some cluster already.
	HasDatabase, HasPosition bool
	// FindBackup returns the path of the node's continuous backup of an earlier cluster, or "". Open
	// calls it only if the node may form a cluster without data. It may be nil.
	FindBackup func() string

	// SelfRepair makes a node with a damaged directory ask its cluster to replace it. Otherwise Open
	// or Load returns the damage. The command line sets it by default.
	SelfRepair bool

	// NonVoter makes a node that joins a read replica. It has no effect on a member.
	NonVoter bool

	// HoldUpgrades keeps the cluster version from rising; see wire.FeatureHold.
	HoldUpgrades bool
	// MaxClusterVersion, if not 0, is announced in place of api.ClusterVersion. Tests use it to run
	// a cluster at the version of an older release.
	MaxClusterVersion uint64

	// PrepareTransfer is host.Config.PrepareClients. It may be nil.
	PrepareTransfer func() bool

	// ScrubInterval is how often a running node reads its files to find damage.
	ScrubInterval time.Duration

	// Trace hears of what the native engine decides and sends, one event after the other. The node
	// waits for it, so it must be quick; nil: nobody hears.
	Trace func(raft.Event)

	// ObserveFsync receives the duration of each write and sync of the log, and ObserveSnapshot that
	// of each snapshot saved. They must not block, and may be nil.
	ObserveFsync, ObserveSnapshot func(time.Duration)
	// ObserveID receives the ID of a node that was configured without one, before the node takes
	// part. It must not block, and may be nil.
	ObserveID func(uint64)
	// ObserveState may read the replicated state after it has changed, until it returns. Optional.
	ObserveState func(*statemachine.State)
	PeerSecurity *transport.Security // nil: no TLS between peers

	BackupQueue *backup.Queue // receives every applied entry; may be nil

	WallClockError time.Duration // is added to the wall clock, in tests
	// Suspended returns for how long the machine has been suspended in total, and never decreases.
	// The default reads the system's clocks.
	Suspended func() time.Duration

	Faults  bool           // Impose makes things go wrong on request
	Witness faults.Witness // is told of that; nil: nobody is
}

func (c *Config) setDefaults() error {
	if c.Suspended == nil {
		c.Suspended = suspension.NewMeter().Total
	}
	if c.ID == 0 && (c.Name == "" || !c.Joins()) {
		return fmt.Errorf("invalid node ID 0: node IDs start at 1")
	}
	if _, ok := c.Cluster[c.ID]; !ok && len(c.Cluster) > 0 && len(c.Join) == 0 {
		return fmt.Errorf("node %d is not among the %d nodes of the configured cluster",
			c.ID, len(c.Cluster))
	}
	if c.Machine == nil {
		return fmt.Errorf("no state machine is configured")
	}
	fill(&c.Heartbeat, defaultHeartbeat)
	fill(&c.Election, 300*time.Millisecond)
	fill(&c.DiskTimeout, 2*time.Second)
	fill(&c.ApplyTimeout, max(5*time.Second, c.DiskTimeout))
	fill(&c.ScrubInterval, 24*time.Hour)
	fill(&c.Compare, host.CompareMs*time.Millisecond)
	fill(&c.SegmentBytes, 64<<20)
	fill(&c.TrailingBytes, 16<<20)
	fill(&c.SnapshotBytes, 64<<20)
	fill(&c.SnapshotCount, 100_000)
	fill(&c.MaxInflight, shares.MaxDefaultInflight)
	fill(&c.Settings, api.DefaultSettings())
	if c.PeerListener != nil {
		c.PeerListen = c.PeerListener.Addr().String()
	}
	c.Engine = c.Engine.OrNative()
	fill(&c.AdvertisePeer, c.PeerListen)
	fill(&c.AdvertiseHTTP, c.HTTPListen)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.ObserveFsync == nil {
		c.ObserveFsync = func(time.Duration) {}
	}
	if c.ObserveSnapshot == nil {
		c.ObserveSnapshot = func(time.Duration) {}
	}
	if c.Election < 2*c.Heartbeat {
		return fmt.Errorf("election timeout %v is less than twice the heartbeat interval %v: followers "+
			"would campaign against a healthy leader", c.Election, c.Heartbeat)
	}
	if c.Settings.MaxValueBytes > MaxValueBytes {
		return fmt.Errorf("the configured maximum value size (%d bytes) exceeds the upper limit "+
			"of %d bytes", c.Settings.MaxValueBytes, MaxValueBytes)
	}
	return nil
}

// Joins reports whether the node was told to join a cluster, and so never forms one by itself.
func (c *Config) Joins() bool { return c.Waits || len(c.Join) > 0 }

func fill[T comparable](v *T, d T) {
	var zero T
	if *v == zero {
		*v = d
	}
}

// answerTimeout returns the transport's AnswerTimeout. The system cannot be asked to notice a dead
// peer behind a connection that Dial has made.
func (c *Config) answerTimeout() time.Duration {
	if c.Dial != nil {
		return transport.DefaultAnswerTimeout
	}
	return 0
}

const defaultHeartbeat = 50 * time.Millisecond

// Tick returns the unit of the consensus' clock.
func (c *Config) Tick() time.Duration {
	return max(cmp.Or(c.Heartbeat, defaultHeartbeat)/5, time.Millisecond)
}

func (c *Config) ticks(d time.Duration) int { return max(1, int(d/c.Tick())) }

func (c *Config) raftConfig(id storage.Identity) raft.Config {
	return raft.Config{
		ID:             raft.NodeID(id.Node),
		Seed:           rand.Uint64(), // no two nodes draw the same election timeouts for long (§5.2)
		Admitted:       members.Admitted(id),
		HeartbeatTicks: c.ticks(c.Heartbeat),
		ElectionTicks:  c.ticks(c.Election),
		DiskTicks:      c.ticks(c.DiskTimeout),
		MaxAppendBytes: maxAppendBytes,
		MaxInflight:    maxAppends,
		InflightBytes:  maxInflightBytes,
		TrailingBytes:  int(c.TrailingBytes),
		MaxApplyBytes:  16 << 20,
		Trace:          c.Trace,
	}
}

// lives: a copied data directory repeats a boot number. Each process adds a random number below
// lives to it, so that neither takes the answers to the other's requests.
const lives = 10_000

// minClusterVersion returns the lowest cluster version at which the node serves.
func (c *Config) minClusterVersion() uint64 {
	if c.MaxClusterVersion != 0 {
		return min(c.MaxClusterVersion, api.MinClusterVersion)
	}
	return api.MinClusterVersion
}
