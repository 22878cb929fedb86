package storeresp

import (
	"bytes"
	"testing"
)

func FuzzDiagnosisArguments(f *testing.F) {
	for _, seed := range []string{"-1", "-2", "ID 1 SKIPME no", "TYPE pubsub USER"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		arguments := bytes.Fields(line)
		if count, _ := parseSlowCount(arguments); count < 0 {
			t.Errorf("SLOWLOG GET would return %d entries", count)
		}
		if _, err := new(client).parseKillFilters(arguments); err == nil && len(arguments)%2 != 0 {
			t.Error("CLIENT KILL takes a filter without a value")
		}
	})
}
