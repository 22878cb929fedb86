// Package nodeconfig turns the flags of serve, and the Options of package drystone, into the
// configuration of a node. Resolve does that for both, with one set of rules. Input.identify
// chooses the node's data directory and ID, and Plan.ownAddress its peer address.
//
// The comments use these terms:
//
//   - The list is the peer addresses of --cluster or Options.Cluster, and an entry is one address
//     in it. An entry's key is the ID written before it (ID=HOST:PORT), or else its position,
//     counted from 1. Keys are node IDs at the cluster's first start. Later the user may sort,
//     shorten or extend the list, so a position may differ from the ID.
//   - A recorded address is the peer address that the data directory stores for a member. The type
//     record holds these addresses.
//   - A founder is one of the nodes that formed the cluster. All other members have joined it.
//   - An embedded node runs inside another program, which configures it with Options.
//   - A wildcard address, such as 0.0.0.0:12379, listens on all interfaces. Other machines cannot
//     connect to it, so the node needs another address to advertise.
//
// Every program that embeds a node links this package, so it must not import the commands, their
// argument parser, or the reader of configuration files.
package nodeconfig

import (
	"slices"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/node/memory"
	"github.com/drystone-store/drystone/internal/protocol/server"
)

// Plan has the checked settings of a node.
type Plan struct {
	// Config is the server's configuration. The caller still has to add the state machine, the logger,
	// the routes and the listeners.
	Config server.Config
	RESP   RESP
	// Warnings are for the node's log.
	Warnings []string

	input *Input
	list  memberList // --cluster or Options.Cluster, as given
	me    identity
}

// Resolve checks the settings of a node, and fills in their defaults. It reads the data directory,
// and changes nothing. An error is a *failure.Error that names the flag, or the field of Options.
func Resolve(in Input) (*Plan, error) {
	p := &Plan{input: &in}
	for _, step := range []func() error{
		p.setIdentity, p.setNonVoter, in.CheckBounds, p.setHTTP, p.setPeers, p.setRESP,
		p.checkSecurity, p.checkDir,
	} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	p.tune()
	p.warnOfSettings()
	return p, nil
}

// setIdentity sets the node's engine, name, ID and directory.
func (p *Plan) setIdentity() (err error) {
	in, c := p.input, &p.Config.Node
	if c.Engine, err = in.Engines.OrNative().Named(in.engine); err != nil {
		return err
	}
	if err := members.CheckName(in.Name); err != nil && in.Name != "" {
		return failure.Usage("%s %s %v", in.setting("name"), words.Quote(in.Name), err)
	}
	if p.list, err = in.list(); err != nil {
		return err
	}
	if p.me, err = in.identify(p.list); err != nil {
		return err
	}
	c.Name = in.Name
	c.Dir = p.me.dir
	if !in.joinsByName() { // a node that joins by name reads its ID from its directory
		c.ID = p.me.id
	}
	return nil
}

// setNonVoter applies --non-voter. It returns an error if the node does not join an existing
// cluster, because the nodes that form a new cluster must all be voters.
func (p *Plan) setNonVoter() error {
	in := p.input
	if in.NonVoter && !p.me.joins {
		return failure.Usage("%s requires %s: the nodes that form a cluster are all voters",
			in.setting("non-voter"), in.setting("join"))
	}
	p.Config.Node.NonVoter = in.NonVoter
	return nil
}

// setHTTP sets the address at which the node listens for HTTP, and the one that it advertises.
func (p *Plan) setHTTP() (err error) {
	in := p.input
	if p.Config.HTTP, err = p.hostAndPort("http", in.HTTP); err != nil {
		return err
	}
	if in.URL == "" {
		return nil
	}
	if p.Config.Node.AdvertiseHTTP, err = advertisedURL(in.URL); err != nil {
		return failure.Usage("%s %v", in.errorPrefix("advertise-http"), err)
	}
	return nil
}

func (p *Plan) setRESP() error {
	err := p.input.resp.check()
	p.RESP = p.input.resp
	return err
}

func (p *Plan) checkSecurity() error {
	in := p.input
	peer := listenAddress{in.setting("peer"), p.Config.Node.PeerListen}
	if in.Listener != nil {
		peer = listenAddress{"Options.Listener", tcpAddress(in.Listener)}
	}
	return in.checkSecurity(peer, listenAddress{in.setting("http"), p.Config.HTTP})
}

// checkDir returns an error if a new node's directory contains files that are not a node's. An
// embedded node only gets a warning, because its program may keep its own files there. But the
// error stays if files of a node are found as well, in the directory or in a subdirectory.
func (p *Plan) checkDir() error {
	in, dir := p.input, p.me.dir
	err := checkDir(in.setting("dir"), dir)
	if err == nil || !in.embedded || NestedDataHint(dir) != "" || hasNodeData(dir, nestedDepth) {
		return err
	}
	p.warn("Options.Dir " + dir + " contains " + formatFew(foreignFiles(dir)) + ". Give the node a " +
		"directory of its own if you can: restoring a backup needs an empty one")
	return nil
}

// tune applies the flags that have no field in Options.
func (p *Plan) tune() {
	in, config, c := p.input, &p.Config, &p.Config.Node
	config.Application = in.API
	config.Backup = in.backup.options()
	config.QueueMetrics, config.Queues = in.queueMetrics, in.Queues
	config.Tokens = in.tokensFile()
	config.RestrictMounted = !in.insecureBind
	in.tls.tune(config)
	c.Version, c.Flags = in.Version, in.Given
	c.Heartbeat, c.Election, c.DiskTimeout = in.heartbeat, in.election, in.diskTimeout
	c.SnapshotCount, c.SnapshotBytes = in.snapshotEntries, int64(in.snapshotBytes)
	c.UnsafeNoFsync, c.HoldUpgrades = in.unsafeNoFsync, in.holdUpgrades
	c.Settings, c.Faults = in.Settings(), in.enableFaults
	in.repair.tune(c)
	in.tuneMemory(c, memory.Limit())
	ignored := &ignoredFlags{given: in.Given, settings: c.Settings}
	config.WarnOfFlags = ignored.warn
}

// warn adds a warning, unless the plan has it already.
func (p *Plan) warn(warning string) {
	if !slices.Contains(p.Warnings, warning) {
		p.Warnings = append(p.Warnings, warning)
	}
}

// warnOfSettings adds a warning for each setting that is allowed but rarely intended.
func (p *Plan) warnOfSettings() {
	in := p.input
	p.Warnings = append(p.Warnings, in.warnings...)
	if n := len(p.Config.Node.Cluster); n > 0 && n%2 == 0 && !p.me.joins {
		p.Warnings = append(p.Warnings, words.EvenClusterWarning(n))
	}
	if in.unsafeNoFsync {
		p.Warnings = append(p.Warnings, "--unsafe-no-fsync: a power failure can lose acknowledged writes")
	}
	if in.insecureBind && !in.isSecure() {
		exposed := "who can reach these addresses"
		// Word the warning differently for Options.Listener, which may restrict its callers with TLS of
		// its own.
		if in.Listener != nil && in.HTTP == "" {
			exposed = "whom Options.Listener accepts"
		}
		p.Warnings = append(p.Warnings, "--insecure-bind: anyone "+exposed+" can read and write")
	}
}
