package store

// Stacks, keys and decisions share one space of names: each name stands for one thing.

// taken says whether a name stands for anything.
func (s *Store) taken(name string) bool {
	_, stack := s.stack(name)
	_, key := s.key(name)
	_, decision := s.decisions.Get(name)
	return stack || key || decision
}

// missing is what is said of a name under which an operation does not find what it is for: there is
// something of another type, or nothing.
func (s *Store) missing(name string, nothing Code) Code {
	if s.taken(name) {
		return WrongType
	}
	return nothing
}
