package nodeconfig

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node"
)

func millis(n uint64) time.Duration { return time.Duration(n) * time.Millisecond }

// SettingFlags are the flags of the cluster settings: replicated, so that a node's own flag
// counts only while the cluster has none.
var SettingFlags = []string{"max-value-bytes", "max-sessions", "session-ttl",
	"max-requests-bytes", "request-retention", "max-data-bytes",
	"max-script-steps", "max-script-bytes"}

// Settings returns the cluster settings that the flags give.
func (in *Input) Settings() api.Settings {
	return api.Settings{
		MaxValueBytes:      uint64(in.maxValueBytes.byteSize),
		MaxSessions:        in.maxSessions,
		SessionTTLMs:       uint64(in.sessionTTL.Milliseconds()),
		MaxRequestsBytes:   uint64(in.maxRequestsBytes.byteSize),
		RequestRetentionMs: uint64(in.requestRetention.Milliseconds()),
		MaxDataBytes:       uint64(in.maxDataBytes.byteSize),
		MaxScriptSteps:     in.maxScriptSteps,
		MaxScriptBytes:     uint64(in.maxScriptBytes.byteSize),
	}
}

// SetSettings makes s the values of the flags.
func (in *Input) SetSettings(s api.Settings) {
	in.maxValueBytes.byteSize = byteSize(s.MaxValueBytes)
	in.maxDataBytes.byteSize = byteSize(s.MaxDataBytes)
	in.maxRequestsBytes.byteSize = byteSize(s.MaxRequestsBytes)
	in.maxSessions = s.MaxSessions
	s = s.WithScriptLimits()
	in.maxScriptSteps, in.maxScriptBytes.byteSize = s.MaxScriptSteps, byteSize(s.MaxScriptBytes)
	in.sessionTTL, in.requestRetention = millis(s.SessionTTLMs), millis(s.RequestRetentionMs)
}

// WarnOfIgnoredSettings logs the flags that differ from the cluster's settings, which are the ones
// in use. It returns once the node has learned them, or when ctx ends.
func (p *Plan) WarnOfIgnoredSettings(ctx context.Context, n *node.Node, log *slog.Logger) {
	isGiven := func(flag string) bool {
		_, given := p.input.Given[flag]
		return given
	}
	if !slices.ContainsFunc(SettingFlags, isGiven) {
		return
	}
	poll := time.NewTicker(100 * time.Millisecond)
	defer poll.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-poll.C:
		}
		status, err := n.Status(ctx, 0)
		if err != nil {
			return
		}
		// Some entry of this term is applied: the settings are in the log before any request.
		if status.LeaderID == 0 || status.Op == 0 {
			continue
		}
		for _, d := range settingDifferences(p.input.Settings(), status.Settings) {
			if isGiven(d.flag) {
				log.Warn("ignoring a flag that differs from the cluster's setting", "flag", "--"+d.flag,
					"here", d.here, "cluster", d.cluster)
			}
		}
		return
	}
}

type settingDifference struct {
	flag          string
	here, cluster any
}

// settingDifferences lists the cluster settings that differ from a node's flags.
func settingDifferences(here, cluster api.Settings) (out []settingDifference) {
	here, cluster = here.WithScriptLimits(), cluster.WithScriptLimits()
	for i, v := range []struct{ here, cluster uint64 }{
		{here.MaxValueBytes, cluster.MaxValueBytes},
		{here.MaxSessions, cluster.MaxSessions},
		{here.SessionTTLMs, cluster.SessionTTLMs},
		{here.MaxRequestsBytes, cluster.MaxRequestsBytes},
		{here.RequestRetentionMs, cluster.RequestRetentionMs},
		{here.MaxDataBytes, cluster.MaxDataBytes},
		{here.MaxScriptSteps, cluster.MaxScriptSteps},
		{here.MaxScriptBytes, cluster.MaxScriptBytes},
	} {
		if v.here == v.cluster {
			continue
		}
		d := settingDifference{SettingFlags[i], v.here, v.cluster}
		switch d.flag {
		case "session-ttl", "request-retention":
			d.here, d.cluster = millis(v.here), millis(v.cluster)
		case "max-value-bytes", "max-requests-bytes", "max-data-bytes", "max-script-bytes":
			a, b := byteSize(v.here), byteSize(v.cluster)
			d.here, d.cluster = a.String(), b.String()
		}
		out = append(out, d)
	}
	return out
}
