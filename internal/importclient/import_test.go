package importclient_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/drystonetest/storetest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) {
	slow.Overlap()
	goleak.VerifyTestMain(m)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// importNode is a real node, and a client whose writes of batches a test can intercept.
type importNode struct {
	*client.Client
	t         *testing.T
	transport http.Transport
	// after is called when the node has answered such a write. An error replaces the reply.
	after func(*http.Request) error
	// before is called for every request. A response that it returns replaces the node's.
	before func(*http.Request) *http.Response
	// isHeld makes the node's checks report cluster version 16.
	isHeld bool
}

func newImportNode(t *testing.T) *importNode {
	t.Parallel()
	address := storetest.New(t).HTTPAddr()
	n := &importNode{t: t}
	n.Client, _ = client.New(client.Options{
		Endpoints: []string{address}, HTTP: &http.Client{Transport: n}, Timeout: time.Minute,
	})
	t.Cleanup(func() { n.Close(); n.transport.CloseIdleConnections() })
	return n
}

func (n *importNode) RoundTrip(r *http.Request) (*http.Response, error) {
	if n.before != nil {
		if response := n.before(r); response != nil {
			return response, nil
		}
	}
	response, err := n.transport.RoundTrip(r)
	if err == nil && n.after != nil && r.URL.Path == "/v1/import" {
		if err := n.after(r); err != nil {
			response.Body.Close()
			return nil, err
		}
	}
	if err == nil && n.isHeld && r.URL.Path == "/v1/import/check" {
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		version := regexp.MustCompile(`"cluster_version":\d+`)
		body = version.ReplaceAll(body, []byte(`"cluster_version":16`))
		response.Body = io.NopCloser(bytes.NewReader(body))
		return response, err
	}
	return response, err
}

func (n *importNode) mustImport(text string, o client.ImportOptions) client.ImportResult {
	n.t.Helper()
	r, err := n.Import(n.t.Context(), strings.NewReader(text), o)
	if err != nil {
		n.t.Fatal(err)
	}
	r.Acknowledge()
	return r
}

// wantRefused checks that an import fails before its first write, with an error that contains want.
func (n *importNode) wantRefused(text string, o client.ImportOptions, want string) {
	n.t.Helper()
	r, err := n.Import(n.t.Context(), strings.NewReader(text), o)
	if err == nil || !strings.Contains(err.Error(), want) || r.Partial {
		n.t.Errorf("%+v, %v, want an error with %q", r, err, want)
	}
}

// interrupt ends an import between the commit of a batch and its reply, and returns that request.
func (n *importNode) interrupt(text string, o client.ImportOptions, batch int) (r *http.Request) {
	n.t.Helper()
	ctx, cancel := context.WithCancel(n.t.Context())
	defer cancel()
	n.after = func(sent *http.Request) error {
		batch--
		if batch == 0 {
			body, _ := sent.GetBody() // readable only during the call
			content, _ := io.ReadAll(body)
			r = sent.Clone(n.t.Context())
			r.Body = io.NopCloser(strings.NewReader(string(content)))
			cancel()
		}
		return ctx.Err()
	}
	if result, err := n.Import(ctx, strings.NewReader(text), o); err == nil || !result.Partial {
		n.t.Fatalf("%+v, %v", result, err)
	}
	n.after = nil
	return r
}

// exported is a line of an export, or all lines of an object.
type exported struct {
	Type    string      `json:"type"`
	Name    string      `json:"name"`
	DB      int         `json:"db"`
	TTL     int         `json:"ttl_ms,omitempty"`
	Value   string      `json:"value,omitempty"`
	Items   []string    `json:"items,omitempty"`
	Members []string    `json:"members,omitempty"`
	Fields  [][2]string `json:"fields,omitempty"`
	Scores  [][2]string `json:"scores,omitempty"`
}

const hourMs = 3_600_000

func (e exported) key() string { return fmt.Sprint(e.Name, "@", e.DB) }

func (e exported) line() string {
	text, _ := json.Marshal(e)
	return string(text) + "\n"
}

// merged is the reference for ImportMerge. It sorts the members.
func (e exported) merged(more exported) exported {
	if e.Type == "" {
		e, more.Items = more, nil
	}
	union := func(a, b [][2]string) [][2]string {
		a = slices.Concat(a, b)
		slices.SortStableFunc(a, func(x, y [2]string) int { return strings.Compare(x[0], y[0]) })
		return slices.CompactFunc(a, func(x, y [2]string) bool { return x[0] == y[0] })
	}
	e.Items = slices.Concat(e.Items, more.Items)
	e.Members = slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.Members, more.Members))))
	e.Fields, e.Scores = union(e.Fields, more.Fields), union(e.Scores, more.Scores)
	return e
}

// differs reports whether the order of a merge matters for a value.
func (e exported) differs(other exported) bool {
	a, b := e.merged(other), other.merged(e)
	return a.Type != b.Type || a.Value != b.Value || !slices.Equal(a.Fields, b.Fields) ||
		!slices.Equal(a.Scores, b.Scores)
}

// content returns the objects with a prefix, with their TTLs rounded up to hours.
func (n *importNode) content(prefix string) map[string]exported {
	var text strings.Builder
	if _, err := n.Export(n.t.Context(), &text, client.ExportOptions{Prefix: prefix}); err != nil {
		n.t.Fatal(err)
	}
	all := map[string]exported{}
	for line := range strings.Lines(text.String()) {
		var e exported
		must(json.Unmarshal([]byte(line), &e))
		if e.Type != "" {
			e.TTL = (e.TTL + hourMs - 1) / hourMs * hourMs
			all[e.key()] = all[e.key()].merged(e)
		}
	}
	return all
}

func (n *importNode) wantItems(stack string, want []string) {
	n.t.Helper()
	if got := n.content(stack)[stack+"@0"].Items; !slices.Equal(got, want) {
		n.t.Errorf("%s has %d items, want %d in order", stack, len(got), len(want))
	}
}

// randomImport returns lines in which those of one object are not adjacent, and their objects.
func randomImport(r *rand.Rand, prefix string) (text string, objects map[string]exported) {
	objects, value := map[string]exported{}, fmt.Sprint(r.IntN(100))
	for range 1 + r.IntN(8) {
		name := r.IntN(6)
		e := exported{Name: fmt.Sprint(prefix, name), DB: 7 * r.IntN(2), TTL: hourMs * r.IntN(3)}
		e.Type = []string{"stack", "hash", "set", "zset", "key", "decision"}[(name+r.IntN(4)/3)%6]
		earlier, found := objects[e.key()]
		if found {
			e.Type, e.TTL = earlier.Type, earlier.TTL
		}
		for range 1 + r.IntN(1<<r.IntN(10)) {
			switch member := fmt.Sprint(r.IntN(300)); e.Type {
			case "stack":
				e.Items = append(e.Items, member)
			case "hash":
				e.Fields = append(e.Fields, [2]string{member, value})
			case "set":
				e.Members = append(e.Members, member)
			case "zset":
				e.Scores = append(e.Scores, [2]string{member, value})
			case "key":
				e.Value = value
			default:
				e.Value, e.TTL = value, 0
			}
		}
		if earlier.Value == "" {
			text, objects[e.key()] = text+e.line(), earlier.merged(e)
		}
	}
	return text, objects
}

var importModes = []client.ImportMode{
	"", client.ImportReplace, client.ImportSkipExisting, client.ImportMerge,
}

func TestImportAgainstModel(t *testing.T) {
	slow.Long(t)
	n := newImportNode(t)
	for seed := range slow.Rounds[uint64](2, 10) {
		r, prefix, model := rand.New(rand.NewPCG(seed, 0)), fmt.Sprint(seed), map[string]exported{}
		for step := range 12 {
			text, objects := randomImport(r, prefix)
			o := client.ImportOptions{Mode: importModes[min(r.IntN(5), 3)], DryRun: r.IntN(6) == 0}
			next, want, wantErr := maps.Clone(model), client.ImportCounts{}, error(nil)
			var differing uint64
			for key, e := range objects {
				if old, found := model[key]; found && o.Mode == client.ImportMerge && old.differs(e) {
					differing++
				}
				switch old, found := model[key]; {
				case !found:
					next[key], want.Created = e, want.Created+1
				case o.Mode == "":
					wantErr = client.ErrExists
				case o.Mode == client.ImportReplace && old.Type != "decision":
					next[key], want.Replaced = e, want.Replaced+1
				case o.Mode == client.ImportSkipExisting, old.Type == "key" && e.Type == "key",
					old.Type == "decision" && reflect.DeepEqual(old, e):
					want.Skipped++
				case old.Type != e.Type, old.Type == "decision":
					want.Conflicts++
				default:
					next[key], want.Merged = old.merged(e), want.Merged+1
				}
			}
			got, err := n.Import(t.Context(), strings.NewReader(text), o)
			if !errors.Is(err, wantErr) || err == nil && got.ImportCounts != want ||
				got.Differing != differing {
				t.Fatalf("seed %d, step %d: %+v, %v, want %+v, %v", seed, step, got, err, want, wantErr)
			}
			if err == nil && !o.DryRun {
				model = next
			}
			if got := n.content(prefix); !reflect.DeepEqual(got, model) {
				t.Fatalf("seed %d, step %d, %+v:\n%v, want\n%v", seed, step, o, got, model)
			}
		}
	}
}

// longStack returns a stack that takes two batches, before the one that finishes the import.
func longStack(name string) exported {
	e := exported{Type: "stack", Name: name}
	for i := range 4200 {
		e.Items = append(e.Items, fmt.Sprint(i))
	}
	return e
}

func TestImportResumesAfterEachBatch(t *testing.T) {
	slow.Long(t)
	n := newImportNode(t)
	for _, mode := range importModes {
		for batch := 1; batch <= 3; batch++ {
			e := longStack(fmt.Sprint(mode, batch))
			o := client.ImportOptions{Mode: mode, ReceiptDir: t.TempDir()}
			late := n.interrupt(e.line(), o, batch)
			if r := n.mustImport(e.line(), o); r.Resumed != (batch < 3) || r.AlreadyDone == r.Resumed {
				t.Errorf("%s: %+v", e.Name, r)
			}
			response, err := n.transport.RoundTrip(late)
			must(err)
			if body, _ := io.ReadAll(response.Body); !strings.Contains(string(body), `"finished":true`) {
				t.Errorf("%s: a late batch gets %s", e.Name, body)
			}
			response.Body.Close()
			o.Mode = client.ImportMerge
			n.wantRefused(e.line(), o, "imported before")
			n.wantItems(e.Name, e.Items)
			o.Restart = true
			n.mustImport(e.line(), o)
			n.wantItems(e.Name, slices.Repeat(e.Items, 2))
		}
	}
}

func TestImportOvertakenByAnotherRun(t *testing.T) {
	slow.Long(t)
	n := newImportNode(t)
	for _, at := range []string{"reading", "checking", "importing"} {
		e, o := longStack(at), client.ImportOptions{Mode: client.ImportMerge}
		o.Progress = func(phase string, _, _ uint64) {
			if phase == at {
				at = ""
				n.mustImport(e.line(), client.ImportOptions{})
			}
		}
		if r := n.mustImport(e.line(), o); !r.AlreadyDone {
			t.Errorf("%s: %+v", e.Name, r)
		}
		n.wantItems(e.Name, e.Items)
	}
}

func TestImportWithTheDefaultModeByName(t *testing.T) {
	n, e := newImportNode(t), longStack("jobs")
	_, err := n.Push(t.Context(), "jobs", [][]byte{[]byte("old")}, client.PushOptions{})
	must(err)
	_, err = n.Import(t.Context(), strings.NewReader(e.line()), client.ImportOptions{Mode: "refuse"})
	if !errors.Is(err, client.ErrExists) {
		t.Errorf("the import of an existing name returns %v", err)
	}
}

func TestImportBesideOtherWriters(t *testing.T) {
	n, e := newImportNode(t), longStack("jobs")
	push := func() {
		_, err := n.Push(t.Context(), "jobs", [][]byte{[]byte("new")}, client.PushOptions{})
		must(err)
	}
	_, err := n.Import(t.Context(), strings.NewReader(e.line()), client.ImportOptions{
		Progress: func(phase string, _, _ uint64) {
			if phase == "checking" {
				push()
			}
		},
	})
	if !errors.Is(err, client.ErrExists) {
		t.Errorf("a name that was created after the check: %v", err)
	}
	n.interrupt(e.line(), client.ImportOptions{Mode: client.ImportMerge}, 1)
	_, err = n.Pop(t.Context(), "jobs", client.PopOptions{Count: 3})
	must(err)
	push()
	n.mustImport(e.line(), client.ImportOptions{Mode: client.ImportMerge})
	n.wantItems("jobs", append([]string{"new"}, e.Items[2:]...))
}

func TestImportStartsOver(t *testing.T) {
	slow.Long(t)
	n, e := newImportNode(t), longStack("jobs")
	n.interrupt(e.line(), client.ImportOptions{}, 2)
	n.mustImport(e.line(), client.ImportOptions{Mode: client.ImportMerge, Restart: true})
	n.wantItems("jobs", slices.Repeat(e.Items, 2))
	n.interrupt(e.line(), client.ImportOptions{Mode: client.ImportSkipExisting}, 1)
	n.mustImport(e.line(), client.ImportOptions{Mode: client.ImportReplace})
	n.wantItems("jobs", e.Items)
}
