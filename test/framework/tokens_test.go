package framework

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/service/application"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// Node.ServeHTTP checks the role and prefix of every declared operation, and calls within the
// process need no token.
func TestPermissionMatrixOfService(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		grants, file := []auth.Grant{{Name: "admin", Role: operation.Admin}}, ""
		grants = append(grants, auth.Grant{Name: "backup", Role: operation.BackupAgent})
		for role := operation.Monitor; role < operation.Admin; role++ {
			for _, prefix := range []string{"", "ta", "left"} {
				grants = append(grants, auth.Grant{Name: role.String() + prefix, Role: role, Prefix: prefix})
			}
		}
		for _, g := range grants {
			file += g.Line("secret-" + g.Name)
		}
		s, path := newJobs(), filepath.Join(t.TempDir(), "tokens")
		start := func(_ int, o drystone.Options) (*drystone.Node, error) {
			o.Flags = []string{"--tokens", path}
			return s.app.Start(o)
		}
		_, err := start(0, drystone.Options{Dir: t.TempDir()})
		if !strings.Contains(fmt.Sprint(err), path) {
			t.Errorf("without the tokens file: %v", err)
		}
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		n, ctx := newCluster(t, 1, start).node(0), within(t, time.Minute)
		if _, err := s.add.Call(ctx, n, "one"); err != nil {
			t.Fatal(err)
		}
		if err := n.Read(ctx, "status", nil, nil); err != nil {
			t.Errorf("a built-in route within the process: %v", err)
		}

		needs := map[string]operation.Role{"POST settings/hold-upgrades": operation.Admin}
		for _, op := range application.Of(s.app).NewInstance().Operations() {
			if needs["POST "+op.Name] = operation.Writer; op.Read {
				needs["POST "+op.Name], needs["GET "+op.Name] = operation.Reader, operation.Reader
			}
		}
		for route, role := range needs {
			method, name, _ := strings.Cut(route, " ")
			for _, g := range append(grants, auth.Grant{Name: "unknown"}) {
				r := httptest.NewRequest(method, "http://localhost/v1/"+name, strings.NewReader("{"))
				r.Header.Set("Authorization", "Bearer secret-"+g.Name)
				want, w := 400, httptest.NewRecorder() // the input is invalid
				switch {
				case g.Role == 0:
					want = 401
				case g.Role < role || g.Role == operation.BackupAgent || !strings.HasPrefix(name, g.Prefix):
					want = 403
				}
				n.ServeHTTP(w, r)
				if w.Code != want {
					t.Errorf("%s as %s: got %d, want %d: %s", route, g.Name, w.Code, want, w.Body)
				}
			}
		}
	})
}
