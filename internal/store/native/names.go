package native

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/operation"
)

// Most operations touch only the name in their URL path. The operations in this file are
// exceptions, so they report their names themselves: see operation.Names.

// Names returns the prefix of the stacks that are listed.
func (q *ListStacks) Names() []string { return []string{q.Prefix} }

// Names returns the prefix of the keys that are listed.
func (q *ListKeys) Names() []string { return []string{q.Prefix} }

// Names returns the names in all conditions and in both branches.
func (c *Txn) Names() (names []string) {
	for _, condition := range c.If {
		names = append(names, condition.Name)
	}
	for _, step := range slices.Concat(c.Then, c.Else) {
		names = append(names, Operations.Named(step.Do).Names(step.Encoded)...)
	}
	return names
}

// Narrow limits the list to the stacks with a prefix.
func (q *ListStacks) Narrow(prefix string) { q.Prefix = operation.Narrow(q.Prefix, prefix) }

// Narrow limits the list to the keys with a prefix.
func (q *ListKeys) Narrow(prefix string) { (*ListStacks)(q).Narrow(prefix) }

// Narrow limits every listing step, in both branches, to the names that have the prefix.
func (c *Txn) Narrow(prefix string) {
	for _, steps := range [][]Step{c.Then, c.Else} {
		for i, step := range steps {
			if narrow := Operations.Named(step.Do).Narrow; narrow != nil {
				steps[i].Encoded = narrow(step.Encoded, prefix)
			}
		}
	}
}
