package recoverycmd

import "testing"

// FuzzBefore checks that an accepted --before never stands for "leave out nothing".
func FuzzBefore(f *testing.F) {
	for _, text := range []string{
		"0", " 17\n", "2026-05-04 09:30:00.000001z", "0001-01-01T00:00:00Z", "2026-05-04T09:30:00", "",
		"17.3", "0.1", "17.",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if before, err := parseBefore(text); err == nil && (before.Index == 0) == before.Time.IsZero() {
			t.Fatalf("%q is read as %+v", text, before)
		}
	})
}
