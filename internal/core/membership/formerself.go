package membership

import (
	"errors"
	"fmt"

	"github.com/drystone-store/drystone/internal/core/health"
)

// If all founders lose their disks, no member is left to call them (callers.go), but a founder's
// continuous backup may be (Config.FormerBackup). Such a founder shows no lineup, so no other
// founder confirms or forms a cluster with it. It keeps running, because another founder may yet
// come back with restored data, which is exempt. A lone founder cannot expect that, and stops.

// protectsBackup reports whether this node has met all founders, and forms no cluster with them
// because that would be empty, although this node has a backup of an earlier one. A node that has
// confirmed its lineup is bound by it, because the others may have formed the cluster.
func (m *Membership) protectsBackup() bool {
	hasOrigin := func(c *contact) bool { return c.hello.Origin != "" }
	return m.config.FormerBackup != "" && m.bootstrap != nil && m.bootstrap.Complete() &&
		!m.identity.HasLineup() && m.identity.Origin.IsZero() && m.findContact(hasOrigin) == nil
}

// refuseEmptyCluster stops a lone founder for which protectsBackup is true. Any other logs once why
// it forms no cluster.
func (m *Membership) refuseEmptyCluster() {
	switch {
	case len(m.listed()) == 1:
		m.begun = false
		m.effects.Step = &Step{Stop: errors.New(m.formatFormerBackup())}
	case !m.loggedBackup:
		m.loggedBackup = true
		m.log(health.Error, m.formatFormerBackup())
	}
}

// formatFormerBackup returns the message of a founder for which protectsBackup is true.
func (m *Membership) formatFormerBackup() string {
	return fmt.Sprintf("this node has an empty data directory, but forms no new cluster, because its "+
		"--backup-to folder has its backup of an earlier one: %s. Check that the data directory is "+
		"mounted, and that its path is right. If the data of all nodes is lost, stop this node, run "+
		"`drystone restore %[1]s --dir DIR` with its data directory, and start it again. To begin "+
		"anew with an empty cluster, move the old subfolders out of each node's --backup-to folder, or "+
		"choose another folder, and restart the nodes", m.config.FormerBackup)
}
