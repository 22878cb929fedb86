package client

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The first two details are those of release 0.5.
func TestAddMemberWithoutIDAtAnOlderNode(t *testing.T) {
	for detail, needsUpgrade := range map[string]bool{
		`Unknown field "name"; this object accepts id and peer.`: true,
		"id is 0; it must be an integer of at least 1.":          true,
		"The node at h:1 has the ID 5, not 6.":                   false,
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusBadRequest)
			code := "bad_request"
			if strings.HasPrefix(detail, "Unknown field") {
				code = "unknown_field"
			}
			fmt.Fprintf(w, `{"status":400,"code":%q,"outcome":"not_applied","detail":%q}`, code, detail)
		}))
		defer node.Close()
		c, err := New(Options{Endpoints: []string{node.URL}, Fixed: true})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, byName := c.AddNamedMember(t.Context(), "a", "h:1")
		_, byAddress := c.AddMember(t.Context(), 0, "h:1")
		for _, err := range []error{byName, byAddress} {
			if err == nil || errors.Is(err, ErrNeedsUpgrade) != needsUpgrade {
				t.Errorf("%s: %v", detail, err)
			}
		}
	}
}
