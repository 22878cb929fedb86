package servecmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/statuscmd"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/gateway/clusterview"
	"github.com/drystone-store/drystone/internal/node/transport"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// peerQueryTimeout is how long a node with a damaged directory waits for responses from its peers.
const peerQueryTimeout = 2 * time.Second

// recoveryPlan has the facts for the instructions on recovering a node whose data directory is
// damaged or lost: whether other nodes have the data, and whether they have a quorum to replace the
// directory.
type recoveryPlan struct {
	app      *cli.App
	plan     *servePlan
	id       uint64
	dir      string                 // absolute
	aside    string                 // new name for the damaged directory; "": it cannot be renamed
	hasPeers bool                   // the directory or --cluster names other nodes
	view     *statuscmd.ClusterView // the cluster as the other nodes report it; nil: none responds
}

// planRecovery queries the other nodes, so that the instructions fit the current state of the
// cluster.
func planRecovery(p *servePlan) *recoveryPlan {
	dir, err := filepath.Abs(p.dir)
	if err != nil {
		dir = p.dir
	}
	r := &recoveryPlan{app: p.app, plan: p, id: p.id, dir: dir, aside: asidePath(dir)}
	var id storage.Identity // stays zero if the identity file is damaged too
	if d, err := disk.OS(dir); err == nil {
		id, _ = storage.LoadIdentity(d)
	}
	addresses := slices.Clone(p.join)
	for _, peer := range id.Peers {
		if peer.Node != p.id {
			r.hasPeers = true
			addresses = append(addresses, peer.Peer)
		}
	}
	for node, a := range p.members {
		if node != p.id {
			addresses = append(addresses, a)
		}
	}
	r.hasPeers = r.hasPeers || id.Admitted > 0 || len(addresses) > 0
	slices.Sort(addresses)
	ctx, cancel := context.WithTimeout(context.Background(), peerQueryTimeout)
	defer cancel()
	security, credentials := p.tls.nodeCredentials(p.id)
	urls := discoverURLs(ctx, security, slices.Compact(addresses), func(h wire.Hello) bool {
		return h.Node != p.id && (id.Cluster == "" || h.Cluster == id.Cluster)
	})
	if len(urls) == 0 {
		return r
	}
	own := statuscmd.MemberURL(p.advertiseHTTP, p.tls.scheme())
	r.view = statuscmd.ObservePeers(ctx, urls, credentials, own)
	return r
}

// discoverURLs returns the HTTP URLs of the nodes that respond at the given peer addresses with a
// hello that accept approves.
func discoverURLs(
	ctx context.Context, s *transport.Security, addresses []string, accept func(wire.Hello) bool,
) (urls []string) {
	for _, h := range askWhoIs(ctx, s, addresses) {
		if h.HTTP != "" && accept(h) {
			urls = append(urls, statuscmd.MemberURL(h.HTTP, "http"))
		}
	}
	slices.Sort(urls)
	return urls
}

// asidePath returns an unused name to which a damaged directory can be renamed. It returns "" if
// the directory is a mount point or a symbolic link, or if its parent is not writable.
func asidePath(dir string) string {
	parent := filepath.Dir(dir)
	in, err := os.Lstat(dir)
	if err != nil || !in.IsDir() || unix.Access(parent, unix.W_OK) != nil {
		return ""
	}
	of, err := os.Stat(parent)
	if err != nil || device(in) != device(of) || os.SameFile(in, of) {
		return ""
	}
	aside := dir + ".damaged"
	for i := 2; ; i++ {
		if _, err := os.Lstat(aside); err != nil {
			return aside
		}
		aside = fmt.Sprintf("%s.damaged-%d", dir, i)
	}
}

func device(f os.FileInfo) uint64 {
	if s, ok := f.Sys().(*syscall.Stat_t); ok {
		return uint64(s.Dev)
	}
	return 0
}

// instructions returns all steps of the recovery, so that the operator needs no other
// documentation.
func (r *recoveryPlan) instructions() string {
	if r.view == nil && !r.hasPeers {
		return r.formatSingleNode()
	}
	steps := fmt.Sprintf("To recover node %d, run:\n%s", r.id, r.commands())
	voters, up, down := r.countVoters()
	needed := len(voters)/2 + 1
	if len(voters) > 0 && up+len(down) < needed {
		return fmt.Sprintf("Node %d cannot be replaced: that needs %d of the %d voters, and too few "+
			"have their data.\nKeep all data directories, this one too. To rebuild the cluster from the "+
			"best of them, %s", r.id, needed, len(voters), clusterview.RecoverSteps(cli.Program())) +
			r.formatStaleRead()
	}
	// Count the voters here, because a leader may not have noticed yet that it lost its quorum.
	if up >= needed && r.view.Leader != 0 {
		return "The other nodes have the data. " + steps
	}
	condition := "No other node is responding. Start the other nodes first: a majority of the " +
		"cluster must be running without this node."
	if len(voters) > 0 && up < needed {
		condition = fmt.Sprintf("Node %d can be replaced only when %d of the %d voters are "+
			"running: start %s first.", r.id, needed, len(voters), words.Nodes(down))
	} else if len(voters) > 0 {
		condition = "The cluster has no leader yet; `" + r.program() + " status` shows when one is " +
			"elected."
	}
	return "The other nodes have the data. " + condition + "\n" + steps + "\n" +
		clusterview.LostDataHint + r.formatStaleRead()
}

// countVoters returns the voters as the other nodes report them. up and down cover the voters
// other than this node: how many respond with their data, and which do not take part.
func (r *recoveryPlan) countVoters() (voters []uint64, up int, down []uint64) {
	if r.view == nil {
		return nil, 0, nil
	}
	for _, n := range r.view.Nodes {
		if !n.Voter {
			continue
		}
		voters = append(voters, n.ID)
		switch {
		case n.ID == r.id, n.IsWithoutData():
		case n.Answers && !n.IsQuarantined():
			up++
		default:
			down = append(down, n.ID)
		}
	}
	return voters, up, down
}

// commands returns the commands that replace the directory.
func (r *recoveryPlan) commands() string {
	return fmt.Sprintf("  %s member replace %d\n"+
		"%sThen start node %d with the same flags. It joins with an empty directory and "+
		"copies the data.", r.program(), r.id, r.formatMove(), r.id)
}

func (r *recoveryPlan) formatMove() string {
	if r.aside == "" {
		return "Move all files in " + words.Shell(r.dir) + " elsewhere, but keep the directory itself.\n"
	}
	return "  mv " + words.ShellPath(r.dir) + " " + words.ShellPath(r.aside) + "\n"
}

// program returns the start of a command line whose --endpoints are the responding voters.
func (r *recoveryPlan) program() string {
	urls := r.urls()
	if len(urls) == 0 {
		return cli.Program() + r.plan.caFlag("--ca") + " --endpoints HOST:PORT"
	}
	return cli.Program() + r.plan.caFlag("--ca") + " --endpoints " +
		words.Shell(strings.Join(urls, ","))
}

func (r *recoveryPlan) urls() (urls []string) {
	if r.view == nil {
		return nil
	}
	for _, n := range r.view.Nodes {
		if n.Answers && n.Voter {
			urls = append(urls, n.HTTP)
		}
	}
	return urls
}

// formatStaleRead returns lines to append to the instructions, on reading data without a leader.
func (r *recoveryPlan) formatStaleRead() string {
	if r.app.Shows == "" {
		return ""
	}
	at := "HOST:PORT"
	if urls := r.urls(); len(urls) > 0 {
		at = urls[0]
	}
	return "\nYou can still read the data, possibly stale, from a running node:\n" +
		r.plan.showCommand(at)
}

// formatSingleNode returns the instructions for a node without known peers.
func (r *recoveryPlan) formatSingleNode() string {
	return fmt.Sprintf("No other node is known to have the data.\n"+
		"To go on with the entries that are still readable, run `%s recover %s`. If you have a "+
		"backup, `%s restore` may bring back more.\n"+
		"Or keep the damaged files and start with an empty store:\n"+
		"%sThen start node %d again.\n"+
		"If other nodes have joined this node, they have the data. In that case, first run:\n"+
		"  %s member replace %d\n"+
		"and start node %d with --join, and with the peer address of one of them in --cluster.",
		cli.Program(), words.ShellPath(r.dir), cli.Program(), r.formatMove(), r.id,
		r.program(), r.id, r.id)
}
