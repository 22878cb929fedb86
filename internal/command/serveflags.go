package command

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/words"
)

// serveFlags are the settings of one node as given, before they are checked.
type serveFlags struct {
	app           *App
	id            uint64
	cluster       string
	port          uint16
	join          bool
	dir           string
	peer          string
	http          string
	advertisePeer string
	advertiseHTTP string

	heartbeat   time.Duration
	election    time.Duration
	diskTimeout time.Duration

	snapshotEntries  uint64
	snapshotBytes    byteSize
	segmentBytes     byteSize
	trailingBytes    byteSize
	maxInflightBytes byteSize

	engine        string
	enableFaults  bool
	dev           string // directory of the dev cluster that has started the node; "": none has
	insecureBind  bool
	logFormat     string
	logLevel      string
	unsafeNoFsync bool
	config        string

	maxValueBytes    byteSize
	maxSessions      uint64
	sessionTTL       time.Duration
	maxRequestsBytes byteSize
	requestRetention time.Duration
}

func (f *serveFlags) register(fs *pflag.FlagSet) {
	settings := api.DefaultSettings()
	f.snapshotBytes, f.segmentBytes = 64<<20, 64<<20
	f.trailingBytes, f.maxInflightBytes = 16<<20, 64<<20
	f.maxValueBytes = byteSize(settings.MaxValueBytes)
	f.maxRequestsBytes = byteSize(settings.MaxRequestsBytes)

	fs.Uint64Var(&f.id, "id", 1, "number of this node; never reused after removal")
	fs.StringVar(&f.cluster, "cluster", "", "peer addresses of all nodes, by comma: "+
		"http://h:p or h:p in order, or id=h:p (default this node alone)")
	fs.Uint16Var(&f.port, "port", uint16(f.app.port()),
		"HTTP on 127.0.0.1 at this port; short for --http")
	fs.BoolVar(&f.join, "join", false, "join the running cluster named in --cluster")
	fs.StringVar(&f.dir, "dir", "", "data directory, locked while in use (default "+f.app.Name+"-N)")
	fs.StringVar(&f.peer, "peer", "", "address to listen on for peers "+
		"(default this node's entry of --cluster)")
	fs.StringVar(&f.http, "http", "", "address to listen on for HTTP (default 127.0.0.1:PORT)")
	fs.StringVar(&f.advertisePeer, "advertise-peer", "", "peer address that others are told "+
		"(default the one listened on)")
	fs.StringVar(&f.advertiseHTTP, "advertise-http", "", "HTTP address, or URL, that "+
		"others are told (default the one listened on)")

	fs.DurationVar(&f.heartbeat, "heartbeat", 50*time.Millisecond,
		"a leader speaks at least this often")
	fs.DurationVar(&f.election, "election", 300*time.Millisecond,
		"election timeout T, drawn from [T, 2T)")
	fs.DurationVar(&f.diskTimeout, "disk-timeout", 2*time.Second,
		"a leader whose write hangs longer gives up leadership")
	fs.Uint64Var(&f.snapshotEntries, "snapshot-entries", 100_000, "snapshot after so many entries")
	fs.Var(&f.snapshotBytes, "snapshot-bytes", "snapshot after so many bytes of log")
	fs.Var(&f.segmentBytes, "segment-bytes", "size of a log file")
	fs.Var(&f.trailingBytes, "trailing-bytes", "log kept behind a snapshot, "+
		"so that a short absence needs none")
	fs.Var(&f.maxInflightBytes, "max-inflight-bytes", "bodies and replies in flight; past it, "+
		"a request waits or is refused as overload")

	engines := f.app.engines()
	fs.StringVar(&f.engine, "engine", engines[0].Name, "which Raft, "+engines.String()+
		"; fixed at a directory's first start")
	fs.BoolVar(&f.enableFaults, "enable-faults", false,
		"let callers make things go wrong: /v1/faults, on loopback alone")
	fs.StringVar(&f.dev, "dev", "", "")
	// Only dev uses it, for its nodes.
	_ = fs.MarkHidden("dev")
	fs.BoolVar(&f.insecureBind, "insecure-bind", false,
		"allow an address that other machines can reach, without TLS and tokens")
	fs.StringVar(&f.logFormat, "log-format", "text", "text or json")
	fs.StringVar(&f.logLevel, "log-level", "info", "debug, info, warn or error")
	fs.BoolVar(&f.unsafeNoFsync, "unsafe-no-fsync", false,
		"acknowledge writes that a power cut may take back")
	fs.StringVar(&f.config, "config", "", "TOML file with any of these as keys")

	fs.Var(&f.maxValueBytes, "max-value-bytes", "cluster setting: largest value")
	fs.Uint64Var(&f.maxSessions, "max-sessions", settings.MaxSessions,
		"cluster setting: client sessions at a time")
	fs.DurationVar(&f.sessionTTL, "session-ttl", millis(settings.SessionTTLMs),
		"cluster setting: log time after which an idle session ends")
	fs.Var(&f.maxRequestsBytes, "max-requests-bytes", "cluster setting: room for stored replies")
	fs.DurationVar(&f.requestRetention, "request-retention", millis(settings.RequestRetentionMs),
		"cluster setting: log time for which an idempotency key is remembered")

	ZeroMeansDefault(fs, "cluster", "dir", "peer", "http", "advertise-peer", "advertise-http",
		"trailing-bytes", "config")
}

func millis(n uint64) time.Duration { return time.Duration(n) * time.Millisecond }

// settingFlags are the flags of the cluster settings: replicated, so that a node's own flag
// counts only while the cluster has none.
var settingFlags = []string{"max-value-bytes", "max-sessions", "session-ttl",
	"max-requests-bytes", "request-retention"}

func (f *serveFlags) settings() api.Settings {
	return api.Settings{
		MaxValueBytes:      uint64(f.maxValueBytes),
		MaxSessions:        f.maxSessions,
		SessionTTLMs:       uint64(f.sessionTTL.Milliseconds()),
		MaxRequestsBytes:   uint64(f.maxRequestsBytes),
		RequestRetentionMs: uint64(f.requestRetention.Milliseconds()),
	}
}

func (f *serveFlags) setSettings(s api.Settings) {
	f.maxValueBytes, f.maxRequestsBytes = byteSize(s.MaxValueBytes), byteSize(s.MaxRequestsBytes)
	f.maxSessions = s.MaxSessions
	f.sessionTTL, f.requestRetention = millis(s.SessionTTLMs), millis(s.RequestRetentionMs)
}

// servePlan has the checked settings of a node.
type servePlan struct {
	app           *App
	id            uint64
	members       memberList // without this node only if it joins
	join          []string   // peer addresses of nodes to ask; nil without --join
	dir           string
	peerListen    string
	httpListen    string
	advertisePeer string
	advertiseHTTP string
}

// plan checks the flags. from tells which of them were given, and where.
func (f *serveFlags) plan(from sources) (*servePlan, error) {
	if f.id == 0 {
		return nil, Misused("--id 0: nodes are numbered from 1")
	}
	if err := f.checkBounds(); err != nil {
		return nil, err
	}
	p := &servePlan{app: f.app, id: f.id, dir: f.dir}
	if p.dir == "" {
		p.dir = fmt.Sprintf("%s-%d", f.app.Name, f.id)
	}
	if err := p.setAddresses(f, from); err != nil {
		return nil, err
	}
	if err := f.checkFaults(p.httpListen); err != nil {
		return nil, err
	}
	if f.insecureBind {
		return p, nil
	}
	for _, a := range []struct{ flag, address string }{
		{"--peer", p.peerListen}, {"--http", p.httpListen},
	} {
		if err := checkLoopback(a.flag, a.address); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (p *servePlan) setAddresses(f *serveFlags, from sources) error {
	var err error
	p.httpListen = net.JoinHostPort("127.0.0.1", strconv.Itoa(int(f.port)))
	switch rank := from.rank("http") - from.rank("port"); {
	case f.http == "" || rank < 0:
	case rank == 0:
		return Misused("--port %d and --http %s name the same thing twice; give one", f.port, f.http)
	default:
		if p.httpListen, err = peerAddress(f.http); err != nil {
			return Misused("--http %s", ofHTTP(err))
		}
	}
	if p.members, err = parseMembers(f.cluster); err != nil {
		return Misused("--cluster: %v", err)
	}
	own, listed := p.members[f.id]
	switch {
	case f.join:
		if own, err = p.joinAddress(f, own); err != nil {
			return err
		}
	case len(p.members) == 0:
		own = peerBeside(p.httpListen)
		if f.peer != "" {
			own = f.peer
		}
		p.members = memberList{f.id: own}
	case !listed:
		return Misused("--id %d is not in --cluster, which names %s", f.id, words.Nodes(p.members.ids()))
	}
	p.peerListen, p.advertisePeer, p.advertiseHTTP = own, own, f.advertiseHTTP
	if f.peer != "" {
		p.peerListen = f.peer
		// Other machines cannot use an address such as 0.0.0.0, which stands for all interfaces.
		if !everywhere(strings.TrimPrefix(f.peer, "http://")) {
			p.advertisePeer = f.peer
		}
	}
	if f.advertisePeer != "" {
		p.advertisePeer = f.advertisePeer
	}
	for _, a := range []struct {
		flag    string
		address *string
	}{
		{"--peer", &p.peerListen},
		{"--advertise-peer", &p.advertisePeer},
	} {
		if *a.address == "" {
			continue
		}
		if *a.address, err = peerAddress(*a.address); err != nil {
			return Misused("%s %v", a.flag, err)
		}
	}
	if p.advertiseHTTP != "" {
		if p.advertiseHTTP, err = advertised(p.advertiseHTTP); err != nil {
			return Misused("--advertise-http %v", err)
		}
	}
	if f.join && everywhere(p.advertisePeer) {
		return Misused("--join needs --advertise-peer with the address that the others reach this "+
			"node at: nobody elsewhere can use %s", p.advertisePeer)
	}
	return nil
}

// everywhere says whether a listen address stands for all interfaces of this machine.
func everywhere(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}

// tellHTTP sets the HTTP address that others are told: the listen address. If that stands for all
// interfaces, the host of the peer address is used.
func (p *servePlan) tellHTTP(listening string) {
	if p.advertiseHTTP != "" {
		return
	}
	p.advertiseHTTP = listening
	if host, _, _ := net.SplitHostPort(p.advertisePeer); everywhere(listening) && host != "" {
		_, port, _ := net.SplitHostPort(listening)
		p.advertiseHTTP = net.JoinHostPort(host, port)
	}
}

// joinAddress returns the peer address of a node that joins: its own entry of --cluster, if there
// is one. It asks the other entries.
func (p *servePlan) joinAddress(f *serveFlags, own string) (string, error) {
	if own == "" {
		own = peerBeside(p.httpListen)
		if f.peer != "" {
			own = f.peer
		}
	}
	for _, id := range p.members.ids() {
		if address := p.members[id]; id != f.id && address != own {
			p.join = append(p.join, address)
		}
	}
	if len(p.join) == 0 {
		return "", Misused("--join needs --cluster with the peer address of a node to join, other " +
			"than this one's")
	}
	return own, nil
}

// peerBeside returns the peer address of a node without one in its flags: the port below its HTTP
// port.
func peerBeside(httpListen string) string {
	host, port, _ := net.SplitHostPort(httpListen)
	n, _ := strconv.Atoi(port)
	return net.JoinHostPort(host, strconv.Itoa(max(n-1, 0)))
}

func (f *serveFlags) checkBounds() error {
	for _, d := range []struct {
		name  string
		value time.Duration
	}{
		{"heartbeat", f.heartbeat}, {"election", f.election}, {"disk-timeout", f.diskTimeout},
		{"session-ttl", f.sessionTTL}, {"request-retention", f.requestRetention},
	} {
		if d.value < time.Millisecond {
			return Misused("--%s %v is too short: at least 1ms", d.name, d.value)
		}
	}
	if f.heartbeat < 5*time.Millisecond {
		return Misused("--heartbeat %v is too short: at least 5ms", f.heartbeat)
	}
	if f.election < 2*f.heartbeat {
		return Misused("--election %v is shorter than two heartbeats of %v: followers would stand "+
			"against a healthy leader", f.election, f.heartbeat)
	}
	if f.snapshotEntries == 0 {
		return Misused("--snapshot-entries 0: at least 1")
	}
	for _, s := range []struct {
		name     string
		n, least byteSize
	}{
		{"snapshot-bytes", f.snapshotBytes, 1},
		{"segment-bytes", f.segmentBytes, 64 << 10},
		{"max-inflight-bytes", f.maxInflightBytes, 64 << 10},
		{"max-value-bytes", f.maxValueBytes, 1},
		{"max-requests-bytes", f.maxRequestsBytes, 1},
	} {
		if s.n < s.least {
			return Misused("--%s %s is too small: at least %s", s.name, s.n.String(), s.least.String())
		}
	}
	if most := byteSize(node.MaxValueBytes); f.maxValueBytes > most {
		return Misused("--max-value-bytes %s is too large: at most %s", f.maxValueBytes.String(),
			most.String())
	}
	return nil
}

// checkFaults refuses faults at a node that others than this machine reach. http is "" if the node
// serves nowhere by itself.
func (f *serveFlags) checkFaults(http string) error {
	if !f.enableFaults || http == "" || checkLoopback("--http", http) == nil {
		return nil
	}
	return Misused("--enable-faults with --http %s: whoever reaches that address could make "+
		"things go wrong", http).WithNext("Use 127.0.0.1, or leave --enable-faults out.")
}

// checkLoopback refuses an address that other machines can reach.
func checkLoopback(flag, address string) error {
	host, _, _ := net.SplitHostPort(address)
	reach := Failure{Status: ExitUsage, Next: "Nothing here asks who is calling yet. Use 127.0.0.1, " +
		"or say --insecure-bind if the network itself is trusted."}
	if host == "" {
		reach.Text = fmt.Sprintf("%s %s listens on every interface of this machine", flag, address)
		return &reach
	}
	ips := []net.IP{net.ParseIP(host)}
	if ips[0] == nil {
		var err error
		if ips, err = net.LookupIP(host); err != nil || len(ips) == 0 {
			return Failed("%s %s: the name %s has no address here", flag, address, host)
		}
	}
	if slices.ContainsFunc(ips, func(ip net.IP) bool { return !ip.IsLoopback() }) {
		reach.Text = fmt.Sprintf("%s %s can be reached from other machines", flag, address)
		return &reach
	}
	return nil
}

// shown is what the status says of the flags: those given, with their values.
func shown(fs *pflag.FlagSet, from sources) map[string]string {
	values := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(from)) {
		if f := fs.Lookup(name); f != nil {
			values[name] = strings.TrimSpace(f.Value.String())
		}
	}
	return values
}
