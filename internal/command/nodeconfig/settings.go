package nodeconfig

import (
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
)

func millis(n uint64) time.Duration { return time.Duration(n) * time.Millisecond }

// SettingFlags lists the flags of the cluster settings. These settings are replicated, so a node's
// flag takes effect only while the cluster has no settings yet.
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

// SetSettings sets the flags of the cluster settings to the values in s.
func (in *Input) SetSettings(s api.Settings) {
	in.maxValueBytes.byteSize = byteSize(s.MaxValueBytes)
	in.maxDataBytes.byteSize = byteSize(s.MaxDataBytes)
	in.maxRequestsBytes.byteSize = byteSize(s.MaxRequestsBytes)
	in.maxSessions = s.MaxSessions
	s = s.WithScriptLimits()
	in.maxScriptSteps, in.maxScriptBytes.byteSize = s.MaxScriptSteps, byteSize(s.MaxScriptBytes)
	in.sessionTTL, in.requestRetention = millis(s.SessionTTLMs), millis(s.RequestRetentionMs)
}

// ignoredFlags warns about flags of a node that have no effect, because the cluster's replicated
// settings override them.
type ignoredFlags struct {
	given    map[string]string // see Input.Given
	settings api.Settings      // the cluster settings according to this node's flags

	// replayTo is the index that the node must apply before warn compares the flags with the cluster's
	// settings, which may be out of date until then. warn sets it once, to the commit index, after the
	// node has first caught up with a leader. It is 0 before that.
	replayTo atomic.Uint64
}

// warn adds a warning to a node's status if a flag that was given differs from the cluster's
// setting. It is safe for concurrent use.
func (f *ignoredFlags) warn(s *api.Status) {
	if s.StaleMs != api.NeverHeardMs {
		f.replayTo.CompareAndSwap(0, s.Commit)
	}
	if replayTo := f.replayTo.Load(); replayTo == 0 || s.Applied < replayTo {
		return
	}
	var clauses, commands []string
	for _, d := range settingDifferences(f.settings, s.Settings) {
		if _, isGiven := f.given[d.flag]; isGiven {
			clauses = append(clauses, fmt.Sprintf("--%s %v is ignored, because it differs from the "+
				"cluster's setting (%v)", d.flag, d.here, d.cluster))
			commands = append(commands, fmt.Sprintf("`drystone settings set %s %v`", d.flag, d.here))
		}
	}
	if clauses == nil {
		return
	}
	s.Warn(warning.FlagIgnored, strings.Join(clauses, "; ")+". Such a flag applies only when the "+
		"cluster is created. Run "+words.List(commands)+", or remove the flag from the node's "+
		"configuration")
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
