package main

import (
	"bytes"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// endless is a standard input that never ends, and counts what is read of it.
type endless struct{ read int }

func (e *endless) Read(p []byte) (int, error) {
	e.read += len(p)
	return len(p), nil
}

// A value over the limit is refused before all of it is read, with the same message as from the
// cluster.
func TestTooLargeFromStandardInput(t *testing.T) {
	service := webtest.New()
	settings := api.DefaultSettings()
	settings.MaxValueBytes = 100
	service.Set(settings)
	node := httptest.NewServer(webtest.NewAPI(service))
	defer node.Close()
	t.Setenv("DRYSTONE_ENDPOINTS", node.URL)
	file, err := os.Create(filepath.Join(t.TempDir(), "value"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.Truncate(1 << 40); err != nil {
		t.Fatal(err)
	}
	pipe := &endless{}
	var out, errs bytes.Buffer
	for size, status := range map[string]int{
		"more than 100 bytes": command.Run(app, []string{"push", "s", "-"}, pipe, &out, &errs),
		"1099511627776 bytes": command.Run(app, []string{"--json", "push", "s", "-"}, file, &out, &errs),
	} {
		if status != cli.ExitFailed || !strings.Contains(errs.String(), "too large: "+size+
			", and max_value_bytes is 100") {
			t.Errorf("exit %d, %s", status, errs.String())
		}
	}
	if pipe.read > 1<<20 || !strings.Contains(errs.String(), `{"code":"value_too_large",`) {
		t.Errorf("%d bytes were read; %s", pipe.read, errs.String())
	}
	status := command.Run(app, []string{"push", "s", "-"}, strings.NewReader("fits"), &out, &errs)
	if status != cli.ExitOK {
		t.Errorf("exit %d, %s", status, errs.String())
	}
}
