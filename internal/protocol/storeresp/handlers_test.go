package storeresp_test

import (
	"slices"
	"strings"
	"testing"
)

func TestGetRange(t *testing.T) {
	t.Parallel()
	r := startCluster(t, 1, nil).connect(0)
	r.run("SET k hello; LPUSH l a; GETRANGE k 1 -2", `+OK; :1; "ell"`,
		"GETRANGE k 0 -99; GETRANGE k -98 -99; GETRANGE k 9 99; GETRANGE none 0 1", `"h"; ""; ""; ""`,
		"GETRANGE l 0 1; GETRANGE l 0 x", "-WRONGTYPE…; -ERR value is not an integer…",
		`EVAL_RO "return redis.call('getrange', 'k', -2, 99)" 0`, `"lo"`)

	// Together these replies are too large for a read between two entries, and come from a view.
	value := strings.Repeat("v", 1<<20)
	r.do("SET", "k", value)
	r.run("MULTI"+strings.Repeat("; GETRANGE k 0 -1", 17), "+OK"+strings.Repeat("; +QUEUED", 17))
	if got := r.do("EXEC").Texts(); !slices.Equal(got, slices.Repeat([]string{value}, 17)) {
		t.Errorf("the large replies are %.20q", got)
	}
}
