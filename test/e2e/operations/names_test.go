package operations

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// oddNames are sorted. "aWQ6/w==" is "id:\xff" in base64.
var oddNames = slices.Sorted(slices.Values([]string{
	"id:\xfe", "id:\xff", "id:\ufffd", "aWQ6/w==", `id:\xff`, "\x00", "a\x00\xc3", "two\nlines\r",
	"\x1b[2J\x9b", ".", "..", "-", "/", "a/../b", "%", "%FF", `"q"`, "\xed\xa0\x80",
	strings.Repeat("\xff", 512),
}))

// nodeWithOddNames starts a node, and runs a Redis command with each name and the value "v".
func nodeWithOddNames(t *testing.T, command string) (*proc.Node, *client.Client) {
	n := proc.Start(t, proc.Options{Nodes: 1, RESP: true}).WaitLeader()
	redis, err := respclient.Dial(n.RESP, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer redis.Close()
	for _, name := range oddNames {
		if r, err := redis.Do(command, name, "v"); err != nil || r.ErrorCode() != "" {
			t.Fatalf("%s %q: %v, %v", command, name, r, err)
		}
	}
	c, err := client.New(client.Options{Endpoints: []string{n.URL()}, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return n, c
}

// namesInJSON returns the names in one field of JSON lines. encoding is the field that marks a name
// as base64.
func namesInJSON(t *testing.T, lines, field, encoding string) (names []string) {
	t.Helper()
	for line := range strings.Lines(lines) {
		var object map[string]any
		if err := json.Unmarshal([]byte(line), &object); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		name := fmt.Sprint(object[field])
		if list, ok := object[field].([]any); ok && len(list) == 1 {
			name = list[0].(string)
		}
		if object[encoding] == "base64" {
			raw, _ := base64.StdEncoding.DecodeString(name)
			name = string(raw)
		}
		names = append(names, name)
	}
	return names
}

func wantOddNames(t *testing.T, what string, got []string) {
	t.Helper()
	if !slices.Equal(got, oddNames) {
		t.Errorf("%s has %.20q, want %.20q", what, got, oddNames)
	}
}

// Keys that a Redis client has named can be listed, watched, changed and deleted by the Go client.
func TestOddKeysInTheClient(t *testing.T) {
	t.Parallel()
	_, c := nodeWithOddNames(t, "SET")
	seen := map[string][]string{}
	for e, err := range c.Watch(t.Context(), client.WatchOptions{List: true}) {
		if err != nil {
			t.Fatal(err)
		}
		kind := e.Type + " " + string(e.Value)
		if seen[kind] = append(seen[kind], e.Key); len(seen["delete "]) == len(oddNames) {
			break
		}
		for i := 0; i < len(oddNames) && e.Type == client.EventListed; i++ {
			name := oddNames[i]
			r, err := c.Txn(t.Context(), client.Txn{
				If: []client.Fields{{"key": name, "value": "v"}},
				Then: []client.Fields{
					{"do": "put", "key": name, "value": "text"}, {"do": "put", "key": name, "value": "\xff"},
					{"do": "listKeys", "prefix": name, "limit": 1}, {"do": "listKeys", "after": name},
				},
			}, client.WriteOptions{})
			if err != nil || !r.Succeeded || r.Results[2].Keys[0].Key != name ||
				len(r.Results[3].Keys) != len(oddNames)-1-i {
				t.Fatalf("a transaction on %q: %+v, %v", name, r, err)
			}
			if _, err := c.Delete(t.Context(), name, client.DeleteOptions{}); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, kind := range []string{"put v", "put text", "put \xff", "delete "} {
		wantOddNames(t, "the watch's "+kind, seen[kind])
	}
}

// So can stacks, a page of one name at a time, and with the name in the query string.
func TestOddStacksOverHTTP(t *testing.T) {
	t.Parallel()
	n, c := nodeWithOddNames(t, "LPUSH")
	ctx := t.Context()
	var listed []string
	described := ""
	for o := (client.ListOptions{Limit: 1}); len(listed) == 0 || o.After != ""; {
		page, err := c.ListStacks(ctx, o)
		if err != nil {
			t.Fatal(err)
		}
		name := page.Stacks[0].Name
		listed, o.After = append(listed, name), page.Next
		if _, err := c.Reserve(ctx, name, client.ReserveOptions{Lease: time.Hour}); err != nil {
			t.Fatal(err)
		}
		leases, err := c.Leases(ctx, name, client.LeasesOptions{})
		if err != nil || len(leases.Leases) != 1 || string(leases.Leases[0].Value) != "v" {
			t.Errorf("the leases of %q: %+v, %v", name, leases, err)
		}
		if s, _, err := c.GetStack(ctx, name, client.ReadOptions{}); err != nil || s.Name != name {
			t.Errorf("%q is described as %+v, %v", name, s, err)
		}
		r, err := http.Get(n.URL() + "/v1/stacks/-?consistency=stale&name=" + url.QueryEscape(name))
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(r.Body)
		r.Body.Close()
		described += string(body)
		if _, err := c.DeleteStack(ctx, name, client.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	wantOddNames(t, "the list", listed)
	wantOddNames(t, "?name", namesInJSON(t, described, "name", "encoding"))
	_, err := c.Size(ctx, "id:\xff", client.ReadOptions{})
	if err == nil || !strings.Contains(err.Error(), `"id:\xff"`) {
		t.Errorf("the error about a missing stack is %v", err)
	}
}

// The command line prints every name exactly, and takes back what it has listed.
func TestOddNamesInCommands(t *testing.T) {
	t.Parallel()
	for _, kind := range []struct{ redis, family, field, read string }{
		{"SET", "kv", "key", "get"}, {"LPUSH", "stack", "name", "items"},
	} {
		n, _ := nodeWithOddNames(t, kind.redis)
		run := func(args ...string) string {
			t.Helper()
			return e2e.WantExit(t, 0, append([]string{"--endpoints", n.URL(), kind.family}, args...)...)
		}
		wantOddNames(t, "list --json", namesInJSON(t, run("list", "--json"), kind.field, "encoding"))
		lines := strings.Split(strings.TrimSuffix(run("list", "--quoted"), "\n"), "\n")
		if len(lines) != len(oddNames) {
			t.Fatalf("list --quoted prints %q", lines)
		}
		for i, line := range lines {
			if line != oddNames[i] && line != strconv.Quote(oddNames[i]) {
				t.Errorf("%q is listed as %s", oddNames[i], line)
			}
			if out := run(kind.read, "--quoted", "--", line); out != "v\n" {
				t.Errorf("%s %s prints %q", kind.read, line, out)
			}
			if i == 0 && run("list", "--quoted", "--limit=1", "--after", line) != lines[1]+"\n" {
				t.Errorf("--after %s is not followed by %s", line, lines[1])
			}
			run("delete", "--quoted", "--", line)
		}
		if out := run("list"); out != "" {
			t.Errorf("%q was not deleted", out)
		}
		n.Stop()
		writes := namesInJSON(t, e2e.WantExit(t, 0, "--json", "inspect", n.Dir, "--writes"), "names",
			"encoding")
		wantOddNames(t, "inspect --writes", writes[:min(len(writes), len(oddNames))])
	}
}
