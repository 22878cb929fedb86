package framework

import (
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/drystonetest"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// captureDefaultLog sends slog.Default to a file, at all levels, and returns a function that reads
// the file. The test must not be parallel.
func captureDefaultLog(t *testing.T) func() string {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	logger, output, flags := slog.Default(), log.Writer(), log.Flags()
	t.Cleanup(func() {
		slog.SetDefault(logger)
		log.SetOutput(output)
		log.SetFlags(flags)
		file.Close()
	})
	slog.SetDefault(slog.New(slog.NewTextHandler(file, &slog.HandlerOptions{Level: slog.LevelDebug})))
	return func() string {
		text, _ := os.ReadFile(file.Name())
		return string(text)
	}
}

// newPanickingApp returns a service whose only write panics, which a node logs.
func newPanickingApp() *drystone.App[int] {
	app := drystone.New[int]("panics")
	drystone.Write(app, "fail", func(*int, *drystone.Context, int) (int, error) { panic("a bug") })
	return app
}

func TestDefaultLogGetsWarningsOnly(t *testing.T) {
	logged := captureDefaultLog(t)
	node, err := newPanickingApp().Start(drystone.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	node.Write(t.Context(), "fail", 1, nil)
	poll.Eventually(t, "the panic is logged", func() bool {
		return strings.Contains(logged(), "a bug")
	})
	text := logged()
	if strings.Contains(text, "level=INFO") || strings.Contains(text, "level=DEBUG") {
		t.Errorf("the default log has more than warnings and errors:\n%s", text)
	}
}

func TestDefaultLogGetsNothingFromTestKit(t *testing.T) {
	logged := captureDefaultLog(t)
	nodes := drystonetest.Start(t, newPanickingApp())
	nodes[0].Write(t.Context(), "fail", 1, nil)
	nodes[0].Close()
	if text := logged(); text != "" {
		t.Errorf("drystonetest.Start has logged:\n%s", text)
	}
}
