package api

// assert panics with msg unless ok.
func assert(ok bool, msg string) {
	if !ok {
		panic("api: " + msg)
	}
}
