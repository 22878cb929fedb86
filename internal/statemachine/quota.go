package statemachine

// DataBytes returns the size of the machine's data, and false if the machine is not Sized.
func (s *State) DataBytes() (uint64, bool) {
	if s.sized == nil {
		return 0, false
	}
	return s.sized.Bytes(), true
}
