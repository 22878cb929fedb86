package clusterview

import (
	"fmt"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
)

// warningAdvice has a step for each kind of warning whose message may give only the cause. The
// other kinds include their steps. %s stands for the nodes that have the warning.
var warningAdvice = map[warning.Kind]string{
	warning.BackupFailing: "Check that the --backup-to folder of %s is a writable directory with " +
		"free space.",
	warning.BackupBehind:  "Check that %s can reach the leader. Until then, back up another node.",
	warning.BackupDamaged: "Check the disk with the --backup-to folder of %s.",
	warning.LimitRefusals: "Find the refused command in the log of %s, and make it smaller, or " +
		"raise the limit.",
	warning.ReturnsRefused:      "Do not stop %s until the items are back.",
	warning.NonVoterUnavailable: "Restore or remove each non-voter that the warning of %s names.",
	warning.TokensFileInvalid:   "Fix the tokens file before you restart %s.",
	warning.CertificateFileInvalid: "Fix the certificate, key or CA file before you restart " +
		"%s.",
}

// adviseWarning returns the step for nodes that have a warning, or "" if its message has the steps.
func adviseWarning(kind warning.Kind, ids []uint64) string {
	format, ok := warningAdvice[kind]
	if !ok {
		return ""
	}
	return fmt.Sprintf(format, words.Nodes(ids))
}

// adviseWarnings returns one step for each kind in warningAdvice that some node warns of.
func (o *View) adviseWarnings() (steps []step) {
	for _, kind := range slices.Sorted(maps.Keys(warningAdvice)) {
		var ids []uint64
		for _, n := range o.Nodes {
			if n.Status != nil && n.Status.HasWarning(kind) {
				ids = append(ids, n.ID)
			}
		}
		if ids != nil {
			steps = append(steps, step{ids, adviseWarning(kind, ids)})
		}
	}
	return steps
}
