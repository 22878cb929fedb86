package api_test

import (
	"bytes"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

func TestRequestIDsAreReadAsTheyAreWritten(t *testing.T) {
	for text, want := range map[string]api.RequestID{
		"1.2.3":                    {Scope: "me", Node: 1, Boot: 2, Serial: 3},
		"7/9":                      {Scope: "me", Session: 7, Seq: 9},
		"a-key":                    {Scope: "me", Key: "a-key"},
		"1.2":                      {Scope: "me", Key: "1.2"},
		"1.2.3.4":                  {Scope: "me", Key: "1.2.3.4"},
		"01.2.3":                   {Scope: "me", Key: "01.2.3"},
		"0.2.3":                    {Scope: "me", Key: "0.2.3"},
		"+1.2.3":                   {Scope: "me", Key: "+1.2.3"},
		"1.2.3/4":                  {Scope: "me", Key: "1.2.3/4"},
		"7/":                       {Scope: "me", Key: "7/"},
		"1.2.1e3":                  {Scope: "me", Key: "1.2.1e3"},
		"1.2.3 ":                   {Scope: "me", Key: "1.2.3 "},
		"1.2.99999999999999999999": {Scope: "me", Key: "1.2.99999999999999999999"},
	} {
		got := api.ParseRequestID("me", text)
		if got != want || got.String() != text {
			t.Errorf("%q is %+v, %v", text, got, got)
		}
		back, err := api.DecodeRequestID(api.EncodeRequestID(nil, want))
		if err != nil || back != want {
			t.Errorf("%+v is decoded as %+v, %v", want, back, err)
		}
	}
	for _, nothing := range []api.RequestID{{}, {Scope: "me"}, {Session: 1}, {Node: 1, Boot: 1}} {
		if id, err := api.DecodeRequestID(api.EncodeRequestID(nil, nothing)); err == nil {
			t.Errorf("%+v names %+v", nothing, id)
		}
	}
}

func TestEachFateHasAWord(t *testing.T) {
	for state, want := range map[api.FateState]string{
		api.FateAbsent: "absent", api.FatePending: "pending", api.FateApplied: "applied",
		api.FateRefused: "refused", api.FateFenced: "fenced", api.FateForgotten: "forgotten",
	} {
		if state.String() != want {
			t.Errorf("%d is %v, not %s", state, state, want)
		}
	}
}

func FuzzDecodeFate(f *testing.F) {
	f.Add([]byte{})
	f.Add(api.EncodeFate(nil, api.Fate{State: api.FateFenced}))
	f.Add(api.EncodeFate(nil, api.Fate{State: api.FateApplied, Result: api.Result{
		Outcome: api.Applied, Reply: []byte("reply"), Index: 300, Op: 2}}))
	f.Add(api.EncodeFate(nil, api.Fate{State: api.FateRefused, Result: api.Result{
		Outcome: api.NotApplied, Code: api.CodeExpired, Index: 1}}))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		fate, err := api.DecodeFate(encoded)
		if err == nil && !bytes.Equal(api.EncodeFate(nil, fate), encoded) {
			t.Fatalf("%+v has another encoding", fate)
		}
	})
}

func FuzzDecodeRequestID(f *testing.F) {
	f.Add([]byte{})
	for _, id := range []api.RequestID{{Scope: "me", Key: "k"}, {Session: 2, Seq: 300},
		{Node: 1, Boot: 2, Serial: 3}} {
		f.Add(api.EncodeRequestID(nil, id))
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		id, err := api.DecodeRequestID(encoded)
		if err == nil && !bytes.Equal(api.EncodeRequestID(nil, id), encoded) {
			t.Fatalf("%+v has another encoding", id)
		}
	})
}

func FuzzParseRequestID(f *testing.F) {
	for _, text := range []string{"", "1.2.3", "7/9", "a-key", "01.2.3", "1.2.99999999999999999999"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if id := api.ParseRequestID("me", text); id.String() != text {
			t.Fatalf("%q is %+v, which is %q", text, id, id)
		}
	})
}
