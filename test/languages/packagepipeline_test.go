package languages

import "testing"

// TestPackagePipelines runs the classes of testdata/pipeline_checks.py, each on its own node.
func TestPackagePipelines(t *testing.T) {
	t.Parallel()
	for _, class := range []string{"Steps", "Wrap", "Queue"} {
		t.Run(class, func(t *testing.T) {
			t.Parallel()
			env := []string{"DRYSTONE_ENDPOINTS=" + startQueue(t).node.HTTP}
			w := startPython(t, env, "testdata/pipeline_checks.py", class+"Test")
			w.wantExit(0)
			w.awaitLog("\nOK\n")
		})
	}
}
