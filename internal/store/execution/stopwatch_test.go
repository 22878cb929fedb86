package execution

import (
	"fmt"
	"testing"
)

type fakeProfiler struct {
	now  int64
	slow string
}

func (p *fakeProfiler) Micros() int64 { return p.now }

func (p *fakeProfiler) Slow(_ *Operation, encoded []byte, micros int64) {
	p.slow += fmt.Sprintf("%s %d;", encoded, micros)
}

func TestStopwatchBlamesStepOrRequest(t *testing.T) {
	for want, steps := range map[string][]int64{
		"":                          {4000, 6000},
		"step 10001;":               {9000, 10001},
		"request 12000;":            {6000, 6000},
		"step 20000;request 32000;": {6000, 20000, 6000},
	} {
		p := &fakeProfiler{}
		w := Stopwatch{Profiler: p}
		request := w.Start()
		for _, micros := range steps {
			step := w.Start()
			p.now += micros
			w.Stop(step, nil, []byte("step"))
		}
		if w.Stop(request, nil, []byte("request")); p.slow != want {
			t.Errorf("%v: got %q, want %q", steps, p.slow, want)
		}
	}
}
