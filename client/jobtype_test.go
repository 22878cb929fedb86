package client

import (
	"bytes"
	"log"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"
)

// decodedByHand is the type of a worker that only reads its jobs.
type decodedByHand struct{ text string }

func (d *decodedByHand) UnmarshalJSON(data []byte) error {
	d.text = string(data)
	return nil
}

func TestJobTypeLosesAllFields(t *testing.T) {
	type hidden struct{ order int }
	type Hidden struct{ order int }
	type visible struct{ Order int }
	type skipping struct {
		order int
		Cache string `json:"-"`
	}
	type partial struct {
		order int
		Note  string `json:",omitempty"`
	}
	type tagged struct {
		visible `json:"inner"`
	}
	for _, c := range []struct {
		value any
		want  bool
	}{
		{hidden{order: 1}, true},
		{struct{ hidden }{}, true},
		{struct{ *Hidden }{&Hidden{order: 1}}, true},
		{skipping{order: 1}, true},
		{visible{}, false},
		{struct{ *visible }{}, false},
		{tagged{}, false},
		{partial{order: 1}, false},
		{struct{}{}, false},
		{struct{ _ int }{}, false},
		{time.Time{}, false},
		{struct{ time.Time }{}, false},
		{decodedByHand{}, false},
		{"mail", false},
		{map[string]int{}, false},
	} {
		if got := losesAllFields(reflect.TypeOf(c.value)); got != c.want {
			t.Errorf("%T: got %t", c.value, got)
		}
	}
}

func TestJobTypeWarnsOnceForEachType(t *testing.T) {
	type receipt struct{ _, order int }
	var output bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&output)
	for name, c := range map[string]*Client{
		"a logger":  {logger: slog.New(slog.NewTextHandler(&output, nil))},
		"no logger": {},
		"no client": nil,
	} {
		checkedJobTypes.Delete(reflect.TypeOf(receipt{order: 1}))
		output.Reset()
		NewJobs[receipt](c, "receipts")
		NewJobs[*receipt](c, "receipts")
		NewJobs[any](c, "others")
		text := output.String()
		if strings.Count(text, "client.receipt has no exported field") != 1 ||
			strings.Count(text, "the job type") != 1 {
			t.Errorf("with %s, the log has %q", name, text)
		}
	}
}
