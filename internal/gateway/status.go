package gateway

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// probeTimeout is the timeout of a local read that only serves to explain an error or to check
// readiness.
const probeTimeout = 200 * time.Millisecond

// LocalStatus returns the node's current status without blocking. It returns false if the node
// fails to report its status. It refreshes the cached cluster version.
func (g *Gateway) LocalStatus() (api.Status, bool) {
	s, err := g.node.Status(context.Background(), 0)
	for known := g.clusterVersion.Load(); known < s.ClusterVersion; known = g.clusterVersion.Load() {
		g.clusterVersion.CompareAndSwap(known, s.ClusterVersion)
	}
	return s, err == nil
}

// ErrNoStatus returns the error to send when a request needs the node's status and LocalStatus has
// failed.
func ErrNoStatus() *Error { return NewError(CodeInternal, "The node did not report its status.") }

// Status returns the node's status as clients see it. If applied is not 0, it first waits until the
// node has applied the log up to that index.
func (c *Call) Status(ctx context.Context, applied uint64) (api.Status, *Error) {
	g := c.gateway
	ctx, cancel := c.Context(ctx)
	defer cancel()
	s, err := g.node.Status(ctx, applied)
	switch {
	case err != nil && applied == 0:
		return s, NewError(CodeInternal, "The node did not report its status: "+
			words.WithPeriod(err.Error()))
	case err != nil && g.IsDraining() && ctx.Err() == nil:
		return s, c.Refusal(api.CodeDraining)
	case err != nil || s.Applied < applied:
		if current, ok := g.LocalStatus(); ok {
			s = current
		}
		return s, behindError(s, applied)
	}
	app := g.Application()
	s.Version, s.Reason = cmp.Or(s.Version, g.config.Version), app.renameCommands(s.Reason)
	if c.caller.Principal.Role != operation.Admin {
		s.Flags = nil
	} else {
		s.TokensDigest = g.tokens.Load().digest
	}
	g.complete(&s)
	return s, nil
}

// FullStatus is like LocalStatus, but adds the application's status and all warnings. It also logs
// new warnings, so call it periodically.
func (g *Gateway) FullStatus() (api.Status, bool) {
	s, ok := g.LocalStatus()
	g.complete(&s)
	return s, ok
}

// complete extends the node's status s with the application's status, and with the warnings from
// the other components of the process.
func (g *Gateway) complete(s *api.Status) {
	app := g.Application()
	if app.Status != nil {
		s.Application = app.Status()
	}
	warnOfReplay(s)
	g.warnOfHold(s)
	if g.config.WarnOfFlags != nil {
		g.config.WarnOfFlags(s)
	}
	if s.Advice != "" {
		s.Warn(warning.LargePlainCollection, s.Advice)
	}
	s.Settings, s.MemoryBytes = app.ShownSettings(s.Settings), uint64(g.config.MemoryBytes)
	share := app.QuotaShare()
	if quota := s.Settings.MaxDataBytes; share.Exceeded(quota, s.MemoryBytes) {
		s.Warn(warning.QuotaAboveMemory, fmt.Sprintf("max_data_bytes (%s) is more than %s of "+
			"this node's memory (%s), which may be full before the data reaches the quota. Run `drystone "+
			"settings set max-data-bytes` with at most %s, or add memory", words.Size(quota), share.Name,
			words.Size(s.MemoryBytes), words.Size(share.Of(s.MemoryBytes))))
	}
	warnOfRequestLimits(s)
	all := g.config.Warnings.Merge(s.Warnings)
	s.Warning, s.Warnings = "", nil
	for _, w := range all {
		s.Warn(w.Kind, app.renameCommands(w.Message))
	}
}

// warnOfReplay warns if the replay of a service's log has given a wrong state. Until the node knows
// that, its health is not ok, so that a rolling restart does not go on to the next node.
func warnOfReplay(s *api.Status) {
	var reason string
	switch {
	case s.IsCheckingReplay:
		reason = "this node is checking its replay of its log"
	case s.ReplayWarning != "":
		reason = "this node's replay of its log has given a different state"
		s.Warn(warning.StatesDiffer, s.ReplayWarning)
	default:
		return
	}
	if s.Health == api.HealthOK {
		s.Health = api.HealthDegraded
		s.Reason += "; " + reason
	}
}

// checkReplay returns an error if the replay of a service's log has given a wrong state, or if the
// node has yet to find that out.
func (g *Gateway) checkReplay() *Error {
	status := g.Application().Status
	if status == nil {
		return nil
	}
	switch s := status(); {
	case s.IsCheckingReplay:
		return NewError(CodeBehind, "The node is checking its replay of its log.")
	case s.ReplayWarning != "":
		return NewError(api.CodeQuarantined, "The node's replay of its log has given a wrong state.").
			Advise("Use another node. The warning states_differ in this node's status has the remedies.")
	}
	return nil
}

// warnOfRequestLimits warns if the cluster's settings allow requests that are too large for this
// node's memory. The node cannot refuse them, because it must apply every request that another node
// accepts.
func warnOfRequestLimits(s *api.Status) {
	share := QuotaShare{"a sixteenth", shares.Request}
	setting, bytes := "max-script-bytes", s.Settings.MaxScriptBytes
	// Check max-script-bytes only if it is above api.DefaultScriptBytes, because the default is never
	// lower than that, even on a node with little memory. Otherwise check max-value-bytes.
	if bytes <= api.DefaultScriptBytes {
		setting, bytes = "max-value-bytes", s.Settings.MaxValueBytes
	}
	if share.Exceeded(bytes, s.MemoryBytes) {
		s.Warn(warning.RequestAboveMemory, fmt.Sprintf("%s (%s) is more than %s of this node's memory "+
			"(%s), so one large request may exhaust it. Run `drystone settings set %[1]s` with at most "+
			"%[5]s, or add memory", setting, words.Size(bytes), share.Name, words.Size(s.MemoryBytes),
			words.Size(share.Of(s.MemoryBytes))))
	}
}

// CheckReady returns nil if the node is ready for requests: it has a leader and has caught up.
// Otherwise it returns the reason.
func (g *Gateway) CheckReady(ctx context.Context) *Error {
	s, ok := g.LocalStatus()
	refused := func(code api.Code) *Error { return NewError(code, explainRefusal(code, s)) }
	committed := max(s.Applied, s.Commit)
	switch {
	case g.IsDraining():
		return refused(api.CodeDraining)
	case !ok:
		return ErrNoStatus()
	case s.Health == api.HealthBootstrapping:
		return refused(api.CodeBootstrapping)
	case s.Health == api.HealthQuarantined, s.Health == api.HealthNeedsUpgrade:
		return refused(api.CodeQuarantined)
	case s.LeaderID == 0:
		return refused(api.CodeNoLeader)
	case s.StaleMs == api.NeverHeardMs:
		return Errorf(CodeBehind, "Node %d is still catching up after startup: applied index %d, "+
			"commit index %d. The leader is node %d.", s.NodeID, s.Applied, committed, s.LeaderID)
	case s.SilentMs > 0 && s.StaleMs > s.SilentMs:
		return Errorf(CodeBehind, "Node %d has applied up to index %d, and is %d ms behind the leader, "+
			"node %d.", s.NodeID, s.Applied, s.StaleMs, s.LeaderID)
	case s.LagMs > 0:
		return Errorf(CodeBehind, "Node %d is %d ms behind in applying the log: it has applied up to "+
			"index %d of %d.", s.NodeID, s.LagMs, s.Applied, committed)
	case !g.hasReplayedLog(ctx):
		return Errorf(CodeBehind, "Node %d is replaying its log: it has applied up to index %d of %d.",
			s.NodeID, s.Applied, committed)
	case s.IsBelowFloor:
		return Errorf(CodeBehind, "Node %d is waiting for cluster version %d, and has version %d. The "+
			"leader is node %d.", s.NodeID, api.MinClusterVersion, s.ClusterVersion, s.LeaderID)
	}
	return g.checkReplay()
}

// AwaitFresh waits for up to timeout until the node's state lags the leader's by at most maxStale,
// and reports whether that happened.
func (g *Gateway) AwaitFresh(ctx context.Context, maxStale, timeout time.Duration) bool {
	return g.query(ctx, timeout, nil, api.ReadOptions{
		Kind: api.SettingsQuery, Consistency: api.Stale, MaxStaleMs: milliseconds(maxStale),
	}).Code == ""
}

// hasReplayedLog reports whether the node has applied the entries that were already committed when
// it started, which can take a long time. It finds out with a stale read: the read is queued behind
// those entries, so it succeeds only after they are applied.
func (g *Gateway) hasReplayedLog(ctx context.Context) bool {
	o := api.ReadOptions{Kind: api.SettingsQuery, Consistency: api.Stale}
	if !g.replayed.Load() && g.query(ctx, probeTimeout, nil, o).Code == "" {
		g.replayed.Store(true)
	}
	return g.replayed.Load()
}
