package clusterview

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
)

// The problems of a non-voter change neither the verdict of `status` nor the result of --check.

// countNonVoters returns a clause such as "1 of 2 non-voters available" for the verdict's reason,
// or "" if the cluster has no non-voter.
func (o *View) countNonVoters() string {
	var all, up int
	for _, n := range o.Nodes {
		if !n.NonVoter {
			continue
		}
		all++
		if n.Reported || n.Status != nil && n.Status.Health != api.HealthQuarantined {
			up++
		}
	}
	if all == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %s available", up, words.Plural(all, "non-voter"))
}

// nonVoterWarnings returns the problems of non-voters that the nodes do not report themselves.
func (o *View) nonVoterWarnings() (warnings []string) {
	best := o.BestStatus()
	for _, n := range o.Nodes {
		switch {
		case !n.NonVoter:
		case n.Status == nil && best.Program > best.State && !best.Held:
			warnings = append(warnings, fmt.Sprintf("node %d, a non-voter, is unreachable, and holds "+
				"back version %d unless it has run a release that supports it", n.ID, best.Program))
		case n.Status == nil:
		case n.Status.Health == api.HealthDiskFull, n.Status.Health == api.HealthDiskStalled,
			n.Status.Health == api.HealthMemoryFull, n.Status.Health == api.HealthQuarantined:
			warnings = append(warnings, fmt.Sprintf("node %d, a non-voter, is %s", n.ID, n.Status.Health))
		default:
			for _, voter := range o.Nodes {
				if difference := compareStates(voter, n); voter.Voter && difference != "" {
					warnings = append(warnings, difference+"; the non-voter stops if a majority of the "+
						"voters agrees")
					break
				}
			}
		}
	}
	return warnings
}
