package store

import "slices"

// Most operations touch the one name in their path. These are the exceptions: see operation.Names.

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
