package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// A command reaches the right stack, whatever its name is. Only a zero byte is impossible in
// arguments.
func TestAnyNameFromTheCommandLine(t *testing.T) {
	node := httptest.NewServer(webtest.NewAPI(webtest.New()))
	defer node.Close()
	t.Setenv("DRYSTONE_ENDPOINTS", node.URL)
	drystone := func(args ...string) (string, int) {
		var out, errs bytes.Buffer
		status := command.Run(app, args, strings.NewReader(""), &out, &errs)
		return out.String() + errs.String(), status
	}
	names := map[string]string{
		".": "", "..": "", "a|b/size": "", "a%2Fb": "", "a/b": "", "/": "", "%": "", "-": "", "--": "",
		"--help": "", " ": "", "a b": "", "?create=false": "", "#": "", "é": "",
		"e\u0301": "", "\r\n": "", "\ufeff": "",
	}
	seed := rand.Uint64()
	r := rand.New(rand.NewPCG(seed, 0))
	for len(names) < 100 {
		name := make([]byte, 1+r.IntN(20))
		for i := range name {
			name[i] = byte(1 + r.IntN(127))
		}
		names[string(name)] = ""
	}
	for name := range names {
		names[name] = fmt.Sprintf("%x", name)
		said, status := drystone("push", "--", name, names[name])
		if status != cli.ExitOK || said != "1\n" {
			t.Errorf("seed %d: push to %q: %d %s", seed, name, status, said)
		}
	}
	for name, value := range names {
		if said, status := drystone("pop", "--", name); status != cli.ExitOK || said != value+"\n" {
			t.Errorf("seed %d: pop from %q: %d %s, want %s", seed, name, status, said, value)
		}
	}
}
