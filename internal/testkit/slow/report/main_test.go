package main

import (
	"io"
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
{"Action":"output","Package":"m/q","Test":"TestRare","Output":"  q_test.go:7: left out: no root\n"}
{"Action":"skip","Package":"m/q","Test":"TestRare"}
{"Action":"output","Package":"m/q","Output":"CPU 1.5s\n"}
{"Action":"output","Package":"m/q","Output":"ok m/q\n"}
{"Action":"pass","Package":"m/q"}
`
	var out, durations, notes strings.Builder
	summarize(strings.NewReader(events), &out, &durations, &notes)
	if want := "no root\tTestRare\n"; notes.String() != want {
		t.Errorf("the notes are %q, want %q", &notes, want)
	}
	const want = "not JSON\nsyntax error\ntimed out\nwrong\nFAIL m/p\nok m/q\tCPU 1.5s\n"
	if out.String() != want {
		t.Errorf("the summary is %q, want %q", &out, want)
	}
	if want := "    2.0 s  p TestGood\n    0.0 s  p TestBad/case\n"; durations.String() != want {
		t.Errorf("the durations are %q, want %q", &durations, want)
	}
}

func TestLaterPassDoesNotHideAFailure(t *testing.T) {
	const events = `{"Action":"output","Package":"m/p","Test":"TestFlaky","Output":"wrong\n"}
{"Action":"fail","Package":"m/p","Test":"TestFlaky"}
{"Action":"output","Package":"m/p","Test":"TestFlaky","Output":"noise\n"}
{"Action":"pass","Package":"m/p","Test":"TestFlaky"}
{"Action":"output","Package":"m/p","Output":"FAIL m/p\n"}
{"Action":"fail","Package":"m/p"}
`
	var out strings.Builder
	summarize(strings.NewReader(events), &out, io.Discard, io.Discard)
	if want := "wrong\nFAIL m/p\n"; out.String() != want {
		t.Errorf("the summary is %q, want %q", &out, want)
	}
}

func TestLongFailureEndsWithItsCause(t *testing.T) {
	output := []event{{Test: "TestBad", Output: "    bad_test.go:7: wrong\n"}}
	for range 100 {
		output = append(output, event{Test: "TestBad", Output: "        a line of a node's log\n"})
	}
	var out strings.Builder
	printPackage(&out, "fail", output)
	if want := "log\nTestBad: bad_test.go:7: wrong\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("the output does not end with %q:\n%s", want, &out)
	}
}

func TestRunFailsWithItsCommand(t *testing.T) {
	dir := t.TempDir()
	if err := run(dir, []string{"true"}); err != nil {
		t.Error(err)
	}
	if run(dir, []string{"false"}) == nil {
		t.Error("a command that fails without output has passed")
	}
}

func TestMeasureKeepsTheResult(t *testing.T) {
	t.Setenv("GOGC", "400")
	var out strings.Builder
	err := measure([]string{"sh", "-c", "echo GOGC=$GOGC; exit 1"}, &out)
	if err == nil || !strings.HasPrefix(out.String(), "GOGC=\n"+cpuPrefix) {
		t.Errorf("a test that fails prints %q, and ends with %v", &out, err)
	}
}
