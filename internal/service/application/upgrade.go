package application

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/exact"
)

// updateVersion runs after the membership has changed or a node has announced its release. It
// recomputes what all members support, and runs the upgrades that all their releases declare. It
// panics if this node's release is too old for the cluster.
//
// An upgrade that panicked is retried only when all members have a release with a higher version.
// Otherwise it could succeed on the members that have the fix, and panic on the others.
func (m *Machine) updateVersion(ctx *statemachine.Context) {
	r := &m.Members
	if slices.Equal(r.Counted, ctx.Members) {
		return
	}
	m.instance.epoch.Add(1)
	m.tryStep(ctx, stepFeatures, nil)
	for r.Version < r.Common && r.Failed < r.Common {
		if m.fatal = m.app.checkVersion(r.Version + 1); m.fatal != nil {
			panic(m.fatal)
		}
		m.tryStep(ctx, stepUpgrade, nil)
	}
	if m.fatal = m.app.checkCompatible(r); m.fatal != nil {
		panic(m.fatal)
	}
}

// upgrade raises the state's version by one, and runs the application's migration for it.
func (m *Machine) upgrade(ctx *statemachine.Context) {
	m.Members.Version = max(m.Members.Version+1, m.app.Since)
	for _, u := range m.app.Upgrades {
		if u.Version == m.Members.Version && u.Change != nil {
			u.Change(m.state, m.context(ctx))
		}
	}
	m.Members.updateFeatures(ctx.Members)
	if m.log != nil && m.Members.Version > 1 {
		m.log.Info("upgraded the application's state", "version", m.Members.Version, "index", ctx.Index)
	}
}

// Warnings returns the warnings about an upgrade that panicked, and about nodes that have diverged.
func (m *Machine) Warnings() (all []warning.Warning) {
	if m.Members.upgradePending() {
		all = append(all, warning.Warning{Kind: warning.UpgradePanicked, Message: fmt.Sprintf(
			"the upgrade of the state to version %d panicked and was rolled back: the nodes' logs have "+
				"the stack trace. Deploy a release that fixes the upgrade function and declares one more "+
				"version with App.Upgrade; the upgrade is retried when all nodes run that release",
			max(1, m.Members.Version)+1)})
	}
	if m.Compared.Split {
		all = append(all, warning.Warning{Kind: warning.StatesDiffer, Message: splitWarning})
	}
	return all
}

// checkVersion returns an error if this release is too old for a state with the given version.
func (a *App) checkVersion(version int) error {
	if version <= a.Version() {
		return nil
	}
	return fmt.Errorf("the cluster is at version %d of %s, but this release supports versions only "+
		"up to %d: %w", version, a.Name, a.Version(), api.ErrNeedsUpgrade)
}

// checkCompatible returns an error if this release is too old for the version of the cluster's
// state, or if the cluster runs the application's timer and this release declares none.
func (a *App) checkCompatible(r *releases) error {
	if r.Timed && a.Timer == nil {
		return fmt.Errorf("the cluster runs a timer for application %s, but this release declares "+
			"no timer: %w. If this release is the newer one, it must still call App.Timer", a.Name,
			api.ErrNeedsUpgrade)
	}
	return a.checkVersion(r.Version)
}

// checkSince returns an error if the state is older than this release supports (App.Since).
func (m *Machine) checkSince() error {
	version := max(1, m.Members.Version)
	if version >= m.app.Since {
		return nil
	}
	older := func(r release) bool { return r.Since < m.app.Since }
	if !slices.ContainsFunc(slices.Collect(maps.Values(m.Members.Told)), older) {
		return nil // the cluster is new: no older release has run, so there is no old data
	}
	return fmt.Errorf("this node has data from version %d of %s, but this release needs version %d "+
		"or later. Run the previous release on this node again, with --snapshot-entries 1, until "+
		"`status` shows a snapshot; then start this release", version, m.app.Name, m.app.Since)
}

// changedTypeAdvice is appended to the error for stored data that this release's types cannot hold.
// It begins with "If", because the node cannot tell whether an older or a newer release has written
// the data.
const changedTypeAdvice = "If this release is the newer one, it must keep that field and its " +
	"type: start the previous release again, and see App.Since"

// explainMissingField adds api.ErrNeedsUpgrade and advice to a decoding error, if the cause is a
// field that this release does not have, or has with a type that cannot hold the stored value.
func explainMissingField(err error) error {
	if errors.Is(err, exact.ErrLacks) {
		return fmt.Errorf("%w: %w. %s", err, api.ErrNeedsUpgrade, changedTypeAdvice)
	}
	return err
}
