package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// This file checks the parts of expected.json that release 0.3 has added.

// expectedRedis is the data that was written over the Redis protocol. JSON cannot hold every byte,
// so in these strings a character stands for one byte.
type expectedRedis struct {
	Strings map[string]string
	Lists   map[string][]any
	TTL     map[string]int64 `json:"ttl_ms"`
	Gone    []string
	Once    []struct {
		Commands [][]any
		Reply    any
	}
	Due []dueNames

	age time.Duration // the most by which the TTLs have shrunk while no node ran
}

func charactersToBytes(text string) string {
	var b []byte
	for _, r := range text {
		b = append(b, byte(r))
	}
	return string(b)
}

// replyAsJSON converts a reply to the value that encoding/json gives for it in expectedRedis.
func replyAsJSON(r respclient.Reply) any {
	switch {
	case r.Null:
		return nil
	case r.Kind == ':':
		number, _ := strconv.ParseFloat(r.Text, 64)
		return number
	case r.Kind == '*':
		elements := []any{}
		for _, e := range r.Elements {
			elements = append(elements, replyAsJSON(e))
		}
		return elements
	case r.Kind == '-':
		return "-" + r.ErrorCode()
	}
	var characters []rune
	for _, b := range []byte(r.Text) {
		characters = append(characters, rune(b))
	}
	return string(characters)
}

// retryRedis sends commands on a new connection, and returns the last reply. After a lost
// connection or a transient error it sends them again, to the next address. So a write among them
// needs ONCE.
func retryRedis(t *testing.T, addresses []string, commands ...[]string) (last respclient.Reply) {
	t.Helper()
	transient := []string{"CLUSTERDOWN", "TRYAGAIN", "LOADING", "UNKNOWN"}
	attempts := 0
	e2e.Retry(t, func() (int, string, http.Header) {
		attempts++
		c, err := respclient.Dial(addresses[(attempts-1)%len(addresses)], proc.Timeout)
		if err != nil {
			return 0, err.Error(), nil
		}
		defer c.Close()
		for _, command := range commands {
			if last, err = c.Do(command...); err != nil || slices.Contains(transient, last.ErrorCode()) {
				return 0, fmt.Sprint(command, last, err), nil
			}
		}
		return http.StatusOK, "", nil
	})
	return last
}

func redisTTL(t *testing.T, n *proc.Node, name string) int64 {
	t.Helper()
	reply := retryRedis(t, []string{n.RESP}, []string{"PTTL", name})
	ms, err := strconv.ParseInt(reply.Text, 10, 64)
	if err != nil {
		t.Fatalf("PTTL %q: %v", name, reply)
	}
	return ms
}

// wantRedis sends commands, and compares the last reply. Both are as in expectedRedis.
func wantRedis(t *testing.T, n *proc.Node, want any, commands ...[]any) {
	t.Helper()
	encoded := make([][]string, len(commands))
	for i, command := range commands {
		for _, word := range command {
			encoded[i] = append(encoded[i], charactersToBytes(fmt.Sprint(word)))
		}
	}
	if got := replyAsJSON(retryRedis(t, []string{n.RESP}, encoded...)); !reflect.DeepEqual(got, want) {
		t.Errorf("node %d: %q gets %#v, not %#v", n.ID, encoded, got, want)
	}
}

func (want *expectedRedis) checkReads(t *testing.T, n *proc.Node) {
	if want.Strings == nil {
		return
	}
	for name, value := range want.Strings {
		wantRedis(t, n, value, []any{"GET", name})
	}
	for name, values := range want.Lists {
		wantRedis(t, n, values, []any{"LRANGE", name, 0, -1})
	}
	var names []string
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(want.Strings)),
		maps.Keys(want.Lists)) {
		names = append(names, charactersToBytes(name))
		// An absolute time is good to two seconds.
		ttl, left := want.TTL[name], redisTTL(t, n, charactersToBytes(name))
		minLeft := ttl - (maxPassed + want.age).Milliseconds()
		if ttl == 0 && left != -1 || ttl > 0 && (left <= minLeft || left > ttl+2000) {
			t.Errorf("node %d: %q has a TTL of %d ms, and was given %d", n.ID, name, left, ttl)
		}
	}
	listed := retryRedis(t, []string{n.RESP}, []string{"KEYS", "*/redis/*"}).Texts()
	listed = slices.DeleteFunc(listed, func(name string) bool {
		return slices.ContainsFunc(want.Due, func(d dueNames) bool { return d.List == name })
	})
	if slices.Sort(names); !slices.Equal(slices.Sorted(slices.Values(listed)), names) {
		t.Errorf("node %d lists %q, not %q", n.ID, listed, names)
	}
	for _, name := range want.Gone {
		wantGone(t, n, name)
	}
}

func wantGone(t *testing.T, n *proc.Node, name string) {
	t.Helper()
	wantRedis(t, n, 0.0, []any{"EXISTS", name})
	status, body, _ := e2e.CallJSON(t, http.MethodGet, e2e.Route(n, "stacks", name), "", "")
	if status != http.StatusNotFound {
		t.Errorf("node %d: the deleted list %q is %d %s", n.ID, name, status, body)
	}
}

func (want *expectedRedis) checkWrites(t *testing.T, n *proc.Node) {
	if want.Strings == nil {
		return
	}
	for _, once := range want.Once {
		wantRedis(t, n, once.Reply, once.Commands...)
	}
	want.checkReads(t, n) // the retries have changed nothing
	for _, prefix := range []string{"snapshot/redis/", "log/redis/"} {
		// A list of this protocol ends with its last item, and a decision never changes.
		wantRedis(t, n, "x", []any{"ONCE", prefix + "last", "LPOP", prefix + "persisted list"})
		wantGone(t, n, prefix+"persisted list")
		wantRedis(t, n, "-WRONGTYPE", []any{"SET", prefix + "hour", "dusk"})
	}
}

// scopedRequest is a push under an idempotency key, and the ID of another one. Token made both.
type scopedRequest struct {
	Token, Key, Path, Body, Reply string
	OtherToken                    string `json:"other_token"`
	RequestID                     string `json:"request_id"`
}

// callAs sends a request with a token and an idempotency key, either of which may be "".
func callAs(t *testing.T, token, method, url, key, body string) (int, string, http.Header) {
	t.Helper()
	return e2e.Retry(t, func() (int, string, http.Header) {
		r, err := http.NewRequest(method, url, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		if token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		if key != "" {
			r.Header.Set("Idempotency-Key", key)
		}
		return e2e.Send(r)
	})
}

// checkScopes checks that idempotency keys and request IDs still belong to their token's name.
func (want *expected) checkScopes(t *testing.T, n *proc.Node) {
	for _, s := range want.Scoped {
		_, reply, header := callAs(t, s.Token, http.MethodPost, n.URL()+s.Path, s.Key, s.Body)
		if reply != s.Reply || header.Get("Idempotency-Replayed") != "true" {
			t.Errorf("the retry of %s gets %s, and not again %s", s.Key, reply, s.Reply)
		}
		_, reply, _ = callAs(t, s.OtherToken, http.MethodPost, n.URL()+s.Path, s.Key, s.Body)
		if !strings.HasPrefix(reply, `{"size":3,`) {
			t.Errorf("%s is not new for another token: %s", s.Key, reply)
		}
		_, reply, _ = callAs(t, s.OtherToken, http.MethodGet, e2e.Route(n, "requests", s.RequestID), "",
			"")
		var got struct{ Code, Outcome string }
		if err := json.Unmarshal([]byte(reply), &got); err != nil ||
			got.Code != "forbidden" && got.Outcome != "forgotten" {
			t.Errorf("another token gets %s for request %s", reply, s.RequestID)
		}
	}
}

// checkTokens checks the role and prefix of each token, at a node without --allow-plain.
func (want *expected) checkTokens(t *testing.T, n *proc.Node) {
	isAllowed := func(token, method, url string) bool {
		status, _, _ := callAs(t, token, method, url, "", "")
		return status != http.StatusUnauthorized && status != http.StatusForbidden
	}
	for _, token := range []string{"", "sample-nobody"} {
		if isAllowed(token, http.MethodGet, n.URL()+"/v1/status") {
			t.Errorf("the token %q is accepted", token)
		}
	}
	for _, token := range want.Tokens {
		rank := slices.Index([]string{"metrics", "read", "write", "admin"}, token.Role)
		for request, allowed := range map[[2]string]bool{
			{http.MethodGet, n.URL() + "/v1/status"}:               true,
			{http.MethodGet, e2e.Route(n, "kv", token.Prefix+"x")}: rank >= 1,
			{http.MethodGet, e2e.Route(n, "kv", "elsewhere")}:      rank >= 1 && token.Prefix == "",
			{http.MethodPut, e2e.Route(n, "kv", token.Prefix+"x")}: rank >= 2,
			{http.MethodGet, n.URL() + "/v1/backup"}:               rank >= 3 || token.Role == "backup",
		} {
			if isAllowed(token.Token, request[0], request[1]) != allowed {
				t.Errorf("%+v: %s should be allowed: %t", token, request, allowed)
			}
		}
	}
}
