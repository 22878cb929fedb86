package statuscmd

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// print writes the table of nodes, followed by the verdict, the advice and the warnings.
func (o *ClusterView) print(w io.Writer) {
	t := cli.Table{Header: []string{
		"NODE", "NAME", "HTTP", "ROLE", "TERM", "APPLIED", "COMMIT", "LOG", "HEALTH", "VERSION", "",
	}}
	if !o.hasVersions() {
		t.Without = append(t.Without, "VERSION")
	}
	if !slices.ContainsFunc(o.Nodes, func(n NodeView) bool { return n.Name != "" }) {
		t.Without = append(t.Without, "NAME")
	}
	mixed := o.mixedBinaries()
	for _, n := range o.Nodes {
		id := "?"
		if n.ID != 0 {
			id = strconv.FormatUint(n.ID, 10)
		}
		s := n.Status
		if s == nil {
			role := "-"
			if n.Learner {
				role = learnerRole(n)
			}
			health, note := "unreachable", n.Error
			if n.Unknown {
				health = "unknown"
			}
			if o.HasMismatch(n.ID) {
				note = "running, but its TLS settings do not fit those of its peers"
			}
			if n.Reported {
				health, note = "up", "according to its peers; not reachable from here: "+n.Error
				if n.ID == o.Leader {
					role = "leader"
				} else if n.Voter && o.Leader != 0 {
					role = "follower"
				}
			}
			t.Add(id, cli.Dash(n.Name), cli.Dash(n.HTTP), role, "-", "-", "-", "-", health, "-", note)
			continue
		}
		var notes []string
		switch {
		case s.Health == api.HealthQuarantined && s.ClusterID == "" && slices.Contains(o.Expected, n.ID):
			// The cluster already expects this node to rejoin, so the reason that the node gives for its
			// quarantine is out of date.
			notes = append(notes, "marked for replacement, and about to rejoin")
		case s.Health != api.HealthOK:
			notes = append(notes, s.Reason)
		}
		if s.Engine != replica.Native.Name {
			notes = append(notes, "engine "+s.Engine)
		}
		if mixed {
			notes = append(notes, "release "+cli.Dash(s.Version))
		}
		number := func(v uint64) string { return strconv.FormatUint(v, 10) }
		role := s.Role
		// A learner calls itself a follower until its log has the entry that admitted it.
		if n.NonVoter || n.Learner && role == "follower" {
			role = learnerRole(n)
		}
		t.Add(id, cli.Dash(n.Name), n.HTTP, role, number(s.Term), number(s.Applied), number(s.Commit),
			words.Size(s.WALBytes), string(s.Health), formatVersion(s.Application),
			strings.Join(notes, "; "))
	}
	t.Print(w)
	fmt.Fprintln(w)
	if o.Cluster != "" && len(o.ClusterMismatch()) == 0 {
		fmt.Fprintf(w, "cluster: %s\n", o.Cluster)
	}
	fmt.Fprintf(w, "%s%s: %s\n", o.formatData(), o.Verdict, o.Reason)
	if o.Next != "" {
		fmt.Fprintln(w, o.Next)
	}
	if upgrade := o.formatUpgrade(); upgrade != "" {
		fmt.Fprintln(w, upgrade)
	}
	o.printWarnings(w)
	voters := 0
	for _, n := range o.Nodes {
		if n.Voter {
			voters++
		}
	}
	if voters > 0 && voters%2 == 0 {
		fmt.Fprintf(w, "note: %s\n", words.EvenClusterWarning(voters))
	}
}

// printWarnings prints each different warning once. It names the nodes, unless all have it.
func (o *ClusterView) printWarnings(w io.Writer) {
	var warnings []string
	nodes, answered := map[string][]uint64{}, 0
	for _, n := range o.Nodes {
		if n.Status == nil {
			continue
		}
		answered++
		if warning := n.Status.Warning; warning != "" {
			nodes[warning] = append(nodes[warning], n.ID)
			if len(nodes[warning]) == 1 {
				warnings = append(warnings, warning)
			}
		}
	}
	for _, warning := range warnings {
		if ids := nodes[warning]; len(ids) < answered {
			warning += " (" + words.Nodes(ids) + ")"
		}
		fmt.Fprintf(w, "warning: %s\n", warning)
	}
	for _, warning := range o.Warnings {
		fmt.Fprintf(w, "warning: %s\n", warning)
	}
}

const nonVoterRole = "non-voter"

// learnerRole returns the role to print for a member without a vote.
func learnerRole(n NodeView) string {
	if n.NonVoter {
		return nonVoterRole
	}
	return "learner"
}
