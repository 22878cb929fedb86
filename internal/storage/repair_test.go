package storage

import "testing"

func FuzzDecodeRepair(f *testing.F) {
	b, _ := seal(Repair{Cluster: "c", Damaged: "d", Addresses: []string{"a:1"}, Attempt: 1})
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := decodeRepair(b); err == nil && (r.Cluster == "" || r.Damaged == "") {
			t.Errorf("accepted %+v", r)
		}
	})
}
