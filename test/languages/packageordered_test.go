package languages

import "testing"

// TestPackageOrderedGroups runs testdata/ordered_checks.py.
func TestPackageOrderedGroups(t *testing.T) {
	t.Parallel()
	env := []string{"DRYSTONE_ENDPOINTS=" + startQueue(t).node.HTTP}
	w := startPython(t, env, "testdata/ordered_checks.py")
	w.wantExit(0)
	w.awaitLog("\nOK\n")
}
