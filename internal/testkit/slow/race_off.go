//go:build !race

package slow

// RaceEnabled reports whether the race detector is on. Tests that are slow with it do less then.
const RaceEnabled = false
