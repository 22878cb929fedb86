// Package devlayout assigns ports and directories to the nodes of a dev cluster, and stores them in
// the cluster's directory. Package dev runs the nodes, and client commands take their default
// endpoints from the layout.
package devlayout

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/input"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/core/replica"
)

const (
	defaultNodes = 3
	layoutFile   = "dev.json"
)

// Layout describes the nodes of a dev cluster, and is stored in dev.json. The next `dev` in that
// directory restarts the same nodes, and client commands read their default endpoints from it.
type Layout struct {
	PID    int        `json:"pid"` // the supervisor's process ID; 0 once it has exited
	Base   int        `json:"base_port"`
	Step   int        `json:"port_step,omitempty"`
	Engine string     `json:"engine,omitempty"` // Raft implementation; "" means the native engine
	Nodes  []NodeSpec `json:"nodes"`
}

// NodeSpec has the addresses and paths of one node.
type NodeSpec struct {
	ID   uint64 `json:"id"`
	Peer string `json:"peer"`
	HTTP string `json:"http"`
	Dir  string `json:"dir"` // data directory
	Log  string `json:"log"`
}

// URL returns the address of the node's HTTP port as a URL.
func (n NodeSpec) URL() string { return "http://" + n.HTTP }

// Ports holds the values of --base-port and --port-step. A zero field means that the flag was not
// given: the value stored in dev.json applies, or the default for a new cluster.
type Ports struct{ Base, Step int }

// placeNodes assigns ports and directories to n nodes. Each node takes three consecutive ports: for
// peers, HTTP and RESP (the Redis protocol).
//
// If ports.Step is set, the nodes' first ports are that far apart. Otherwise nodes 1 to 3 start at
// ports.Base, Base+10,000 and Base+20,000, and each further node starts 10 above the previous one,
// to stay below the ephemeral port range. If that scheme would exceed port 65535, all nodes are 10
// apart.
func placeNodes(dir string, n int, ports Ports) ([]NodeSpec, error) {
	base, step := ports.Base, ports.Step
	if n < 1 {
		return nil, failure.Usage("--nodes %d: must be at least 1", n)
	}
	if base < 1 {
		return nil, failure.Usage("--base-port %d: must be at least 1", base)
	}
	if step != 0 && step < 3 {
		return nil, failure.Usage("--port-step %d: must be at least 3, because a node uses 3 ports", step)
	}
	const maxPort, extraPorts, near, far, farNodes = 65535, 2, 10, 10_000, 3
	port := func(i int) int {
		return base + far*min(i, farNodes-1) + near*max(0, i-farNodes+1)
	}
	if step > 0 || port(n-1)+extraPorts > maxPort {
		step = cmp.Or(step, near)
		port = func(i int) int { return base + step*i }
	}
	if port(n-1)+extraPorts > maxPort {
		return nil, failure.Usage("--base-port %d with --nodes %d: the ports would exceed %d", base, n,
			maxPort)
	}
	var specs []NodeSpec
	for i := range n {
		port := port(i)
		home := filepath.Join(dir, fmt.Sprintf("node-%d", i+1))
		specs = append(specs, NodeSpec{
			ID:   uint64(i + 1),
			Peer: loopback(port),
			HTTP: loopback(port + 1),
			Dir:  filepath.Join(home, "data"),
			Log:  filepath.Join(home, "log"),
		})
	}
	return specs, nil
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// Plan returns the layout with which to start the cluster. old is the layout stored in dir,
// or nil for a new cluster. It is an error to request a different number of nodes than old has.
// defaultBase is the base port if neither ports nor old sets one.
func Plan(dir string, nodes int, ports Ports, defaultBase int, old *Layout) (*Layout, error) {
	if old != nil && len(old.Nodes) > 0 {
		switch {
		case nodes == 0:
			nodes = len(old.Nodes)
		case nodes != len(old.Nodes):
			return nil, failure.New("%s contains a cluster of %s, and --nodes cannot resize it", dir,
				words.Plural(len(old.Nodes), "node")).
				WithNext("Omit --nodes to resume it, choose another --dir, or add --reset to delete it.")
		}
		ports.Base, ports.Step = cmp.Or(ports.Base, old.Base), cmp.Or(ports.Step, old.Step)
	}
	nodes, ports.Base = cmp.Or(nodes, defaultNodes), cmp.Or(ports.Base, defaultBase)
	specs, err := placeNodes(dir, nodes, ports)
	if err != nil {
		return nil, err
	}
	if old != nil && ports == (Ports{old.Base, old.Step}) {
		// Keep the stored addresses: an earlier release may have assigned ports by another rule.
		for i := range min(len(specs), len(old.Nodes)) {
			specs[i].Peer, specs[i].HTTP = old.Nodes[i].Peer, old.Nodes[i].HTTP
		}
	}
	return &Layout{Base: ports.Base, Step: ports.Step, Nodes: specs}, nil
}

// ChooseEngine sets l.Engine, the Raft implementation of the nodes. An existing cluster, described
// by old, keeps its engine, so it is an error to request a different engine.
func (l *Layout) ChooseEngine(dir, requested string, old *Layout) error {
	l.Engine = requested
	if old != nil && len(old.Nodes) > 0 {
		l.Engine = old.Engine
	}
	l.Engine = cmp.Or(l.Engine, replica.Native.Name)
	if requested != "" && requested != l.Engine {
		return failure.New("%s contains a cluster with the %s engine, and --engine cannot change it",
			dir, l.Engine).
			WithNext("Omit --engine to resume it, choose another --dir, or add --reset to delete it.")
	}
	return nil
}

// MaxRecordBytes limits the files in which a dev cluster records its nodes and its socket.
const MaxRecordBytes = 1 << 20

// Read reads the layout in a cluster's directory. It returns nil if there is none.
func Read(dir string) (*Layout, error) {
	path := filepath.Join(dir, layoutFile)
	text, err := input.ReadFile(path, MaxRecordBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, failure.New("%s: %s", path, words.File(err))
	}
	l := &Layout{}
	if json.Unmarshal(text, l) != nil {
		return nil, failure.New("%s, which lists the dev cluster's nodes, is not valid", path).
			WithNext("If you no longer need the cluster, remove the file or start over with --reset.")
	}
	return l, nil
}

// Write replaces the layout in a cluster's directory atomically.
func (l *Layout) Write(dir string) error {
	text, err := json.MarshalIndent(l, "", "  ")
	if err != nil {
		return err
	}
	path := filepath.Join(dir, layoutFile)
	if err := os.WriteFile(path+".new", append(text, '\n'), 0o600); err != nil {
		return failure.File(dir, path, err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		return failure.File(dir, path, err)
	}
	return nil
}

// Endpoints returns the HTTP URLs of the nodes of the dev cluster in dir. If there is no such
// cluster, it returns the URLs that a new cluster would have with the base port defaultBase.
func Endpoints(dir string, defaultBase int) (urls []string) {
	l, err := Read(dir)
	if err != nil || l == nil || len(l.Nodes) == 0 {
		if l, err = Plan("", defaultNodes, Ports{}, defaultBase, nil); err != nil {
			return nil
		}
	}
	for _, n := range l.Nodes {
		urls = append(urls, n.URL())
	}
	return urls
}

// RESPAddress returns the address on which a node serves the Redis protocol: the port after its
// HTTP port. It returns "" if a node already uses that port for peers or HTTP.
func (l *Layout) RESPAddress(n NodeSpec) string {
	http, err := netip.ParseAddrPort(n.HTTP)
	address := loopback(int(http.Port()) + 1)
	if err != nil || slices.ContainsFunc(l.Nodes, func(other NodeSpec) bool {
		return other.Peer == address || other.HTTP == address
	}) {
		return ""
	}
	return address
}

// ClusterFlag returns the value of --cluster for the nodes.
func (l *Layout) ClusterFlag() string {
	var members []string
	for _, n := range l.Nodes {
		members = append(members, fmt.Sprintf("%d=%s", n.ID, n.Peer))
	}
	return strings.Join(members, ",")
}

// nodeHome matches the name of a node's directory, and not that of a copy such as node-1.saved.
var nodeHome = regexp.MustCompile(`^node-[0-9]+$`)

// RemoveCluster removes the layout and the nodes' directories, and leaves other files alone.
func RemoveCluster(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return failure.File(dir, dir, err)
	}
	var names []string
	for _, e := range entries {
		if nodeHome.MatchString(e.Name()) {
			names = append(names, e.Name())
		}
	}
	for _, name := range append(names, layoutFile) {
		path := filepath.Join(dir, name)
		if err := os.RemoveAll(path); err != nil {
			return failure.New("cannot remove %s: %s", path, words.File(err))
		}
	}
	return nil
}

// SuggestBasePort extends a "port is in use" error with advice: a --base-port at which all of the
// cluster's ports are free. The usual cause of that error is a second dev cluster on the machine.
func (l *Layout) SuggestBasePort(err error) error {
	const step, attempts = 10, 200
	var f *failure.Error
	if !errors.As(err, &f) {
		return err
	}
	for base := l.Base + step; base <= l.Base+step*attempts; base += step {
		specs, err := placeNodes("", len(l.Nodes), Ports{base, l.Step})
		if err == nil && portsFree(specs) {
			return f.WithNext("%s\nWith --base-port %d all ports of this cluster are free.", f.Next, base)
		}
	}
	return err
}

// portsFree reports whether the peer, HTTP and RESP ports of all nodes are free.
func portsFree(specs []NodeSpec) bool {
	for _, n := range specs {
		_, port, _ := net.SplitHostPort(n.Peer)
		first, _ := strconv.Atoi(port) // cannot fail: placeNodes built the address
		for port := first; port < first+3; port++ {
			l, err := net.Listen("tcp", loopback(port))
			if err != nil {
				return false
			}
			l.Close()
		}
	}
	return true
}
