package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestSummaryKeepsFailures(t *testing.T) {
	const events = `not JSON
{"Action":"build-output","Output":"syntax error\n"}
{"Action":"output","Package":"m/p","Test":"TestGood","Output":"noise\n"}
{"Action":"pass","Package":"m/p","Test":"TestGood","Elapsed":2}
{"Action":"output","Package":"m/p","Test":"TestBad/case","Output":"wrong\n"}
{"Action":"fail","Package":"m/p","Test":"TestBad/case"}
{"Action":"output","Package":"m/p","Test":"TestHung","Output":"timed out\n"}
{"Action":"output","Package":"m/p","Output":"FAIL m/p\n"}
{"Action":"fail","Package":"m/p"}
{"Action":"output","Package":"m/q","Output":"noise\n"}
{"Action":"output","Package":"m/q","Output":"ok m/q\n"}
{"Action":"pass","Package":"m/q"}
`
	var out, durations strings.Builder
	summarize(strings.NewReader(events), &out, &durations)
	if want := "not JSON\nsyntax error\ntimed out\nwrong\nFAIL m/p\nok m/q\n"; out.String() != want {
		t.Errorf("the summary is %q, want %q", &out, want)
	}
	if want := "    2.0 s  p TestGood\n    0.0 s  p TestBad/case\n"; durations.String() != want {
		t.Errorf("the durations are %q, want %q", &durations, want)
	}
}

func TestRunFailsWithItsCommand(t *testing.T) {
	durations := filepath.Join(t.TempDir(), "durations")
	if err := run(durations, []string{"true"}); err != nil {
		t.Error(err)
	}
	if run(durations, []string{"false"}) == nil {
		t.Error("a command that fails without output has passed")
	}
}
