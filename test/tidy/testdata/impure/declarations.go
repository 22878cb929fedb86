// Package impure has the faults that TestPurity must find.
package impure

type set map[string]bool

type state struct {
	names set
	list  []string
}

func (s *state) all() map[string]bool { return s.names }
