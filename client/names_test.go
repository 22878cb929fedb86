package client_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// anyName returns 1 to 512 bytes of UTF-8. Most of the characters have a meaning in URLs.
func anyName(r *rand.Rand) string {
	const special = "/%.?#&=+;:@|\\^`{}[]<>\"' ~*$!,()-_09azAZ\x00\n\x7f"
	words := []string{"..", "%2F", "%2f", "%25", "%2E", "//", "/push", "/size", "é", "e\u0301",
		"日", "😀", "\ufeff", "\u2028"}
	var b strings.Builder
	for size := 1 + r.IntN(1<<(1+r.IntN(9))); b.Len() < size; {
		word := string(special[r.IntN(len(special))])
		switch r.IntN(6) {
		case 0:
			word = words[r.IntN(len(words))]
		case 1:
			if c := rune(r.IntN(utf8.MaxRune)); utf8.ValidRune(c) {
				word = string(c)
			}
		}
		if b.Len()+len(word) > 512 {
			break
		}
		b.WriteString(word)
	}
	return b.String()
}

// A call reaches the right stack, whatever its name is, and also if the endpoint has a path with
// characters that should be escaped.
func TestAnyNameArrives(t *testing.T) {
	slow.Long(t)
	node := httptest.NewServer(webtest.NewAPI(webtest.New()))
	defer node.Close()
	c, err := client.New(client.Options{Endpoints: []string{node.URL}, Fixed: true})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx := context.Background()
	seed := rand.Uint64()
	r := rand.New(rand.NewPCG(seed, 0))
	pushed := map[string]string{".": "", "..": "", "a|b/size": "", "a%2Fb": "", "a/b": ""}
	for len(pushed) < 500 {
		pushed[anyName(r)] = ""
	}
	for name := range pushed {
		value := fmt.Sprintf("%x", name)
		if _, err := c.Push(ctx, name, [][]byte{[]byte(value)}, client.PushOptions{}); err != nil {
			t.Errorf("seed %d: push to %q: %v", seed, name, err)
		}
		pushed[name] = value
	}
	for name, value := range pushed {
		top, err := c.Top(ctx, name, client.ReadOptions{})
		if err != nil || top.Size != 1 || string(top.Value) != value {
			t.Errorf("seed %d: %q has %d values, on top %q: %v", seed, name, top.Size, top.Value, err)
		}
	}
	listed, o := 0, client.ListOptions{Limit: 1000}
	for more := true; more; more = o.After != "" {
		page, err := c.ListStacks(ctx, o)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range page.Stacks {
			if _, ok := pushed[s.Name]; !ok {
				t.Errorf("seed %d: nobody named the stack %q", seed, s.Name)
			}
		}
		listed, o.After = listed+len(page.Stacks), page.Next
	}
	if listed != len(pushed) {
		t.Errorf("seed %d: %d stacks are listed, of %d", seed, listed, len(pushed))
	}
}

// Stack names also work behind an endpoint with a path, in all the ways in which people write it.
func TestNamesBehindAnyPath(t *testing.T) {
	var paths []string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, _, _ := strings.Cut(r.RequestURI, "?")
		paths = append(paths, path)
		w.Header().Set("Drystone-Index", "1")
		io.WriteString(w, `{"cluster_id":"c","node_id":1,"health":"ok","size":1}`)
	}))
	defer node.Close()
	for prefix, sent := range map[string]string{
		"/a|b/": "/a%7Cb", "/é": "/%C3%A9", "/a%2Fb": "/a%2Fb",
	} {
		c, err := client.New(client.Options{Endpoints: []string{node.URL + prefix}, Fixed: true})
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.Size(context.Background(), "x/y|", client.ReadOptions{})
		c.Close()
		if got, want := paths[len(paths)-1], sent+"/v1/stacks/x%2Fy%7C/size"; err != nil || got != want {
			t.Errorf("behind %s: %s was asked for, want %s: %v", prefix, got, want, err)
		}
	}
}
