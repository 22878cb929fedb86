package jsonvalue

import (
	"encoding/json"
	"errors"
	"reflect"
	"testing"
	"time"
)

type search struct {
	Name  string
	Limit int `json:"limit"`
	Until time.Duration
	place
	From   *int
	Sets   map[string]place
	Places []place
	Best   *place
	Picked choosy
	At     time.Time
	Hidden int `json:"-"`
}

type place struct {
	Town  string
	Zone  int `json:"zone,string"`
	Since time.Duration
}

// choosy has a default for what is missing.
type choosy struct{ Most, Least int }

func (c *choosy) UnmarshalJSON(text []byte) error {
	in := struct{ Most, Least *int }{}
	if err := json.Unmarshal(text, &in); err != nil {
		return err
	}
	if in.Most == nil || in.Least == nil {
		return errors.New("something is missing")
	}
	c.Most, c.Least = *in.Most, *in.Least
	return nil
}

// Fields that are zero are not sent, at any depth, and the node gets the same value.
func TestZeroFieldsAreLeftOut(t *testing.T) {
	zero := 0
	for _, c := range []struct {
		in   search
		want string
	}{
		{search{}, `{}`},
		{search{Name: "x", Hidden: 1}, `{"Name":"x"}`},
		{search{Until: time.Minute, place: place{Town: "y"}}, `{"Until":"1m0s","Town":"y"}`},
		{search{From: &zero, Best: &place{}}, `{"From":0,"Best":{}}`},
		{search{Sets: map[string]place{}, Places: []place{}}, `{"Sets":{},"Places":[]}`},
		{search{Sets: map[string]place{"a": {}, "b": {Since: 1}}}, `{"Sets":{"a":{},"b":{"Since":"1ns"}}}`},
		{search{Places: []place{{}, {Zone: 1}}}, `{"Places":[{},{"zone":"1"}]}`},
		{search{Picked: choosy{Most: 1}}, `{"Picked":{"Most":1,"Least":0}}`},
		{search{At: time.Unix(0, 0).UTC()}, `{"At":"1970-01-01T00:00:00Z"}`},
	} {
		text, err := WriteInput(&c.in)
		if err != nil || string(text) != c.want {
			t.Errorf("%+v is sent as %s, %v\n  instead of %s", c.in, text, err, c.want)
		}
		var got search
		c.in.Hidden = 0
		if err := Read(text, &got); err != nil || !reflect.DeepEqual(got, c.in) {
			t.Errorf("%s arrives as %+v, %v", text, got, err)
		}
	}
	for in, want := range map[any]string{
		new(0): "0", new(""): `""`, new([2]place{}): "[{},{}]", new((*place)(nil)): "null",
		&[]*place{nil, {Town: "x"}}: `[null,{"Town":"x"}]`,
	} {
		if text, err := WriteInput(in); err != nil || string(text) != want {
			t.Errorf("%+v is sent as %s, %v, instead of %s", in, text, err, want)
		}
	}
}

// Of fields with one name, the same counts as for encoding/json.
func TestMembers(t *testing.T) {
	type inner struct {
		A    int
		B, C string
	}
	type other struct{ C int }
	type outer struct {
		inner
		other
		A     string
		Inner inner `json:"b"`
		place `json:"place"`
	}
	got := map[string]reflect.Type{}
	for _, m := range membersOf(reflect.TypeFor[outer]()) {
		got[m.name] = m.kind
	}
	text, _ := json.Marshal(outer{})
	var want map[string]any
	if err := json.Unmarshal(text, &want); err != nil {
		t.Fatal(err)
	}
	for name := range want {
		if got[name] == nil {
			t.Errorf("%s is missing in %v", name, got)
		}
	}
	if len(got) != len(want) || got["A"].Kind() != reflect.String {
		t.Errorf("%v, want %v", got, want)
	}
}
