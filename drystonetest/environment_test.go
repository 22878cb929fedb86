package drystonetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/proof/localzone"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

type licenses struct {
	Until  drystone.Map[string, time.Time]
	Minute int
}

// notebook is a state that only App.Snapshot can save.
type notebook struct {
	Total  int
	Notes  map[string]any
	format func(...any) string
}

type notebookView struct{ *notebook }

func (v notebookView) WriteTo(w io.Writer) (int64, error) {
	return 0, json.NewEncoder(w).Encode(v.notebook)
}

func newNotebook(isViewLive bool, note func(*notebook, string) error) *drystone.App[notebook] {
	app := drystone.New[notebook]("notebook")
	app.Snapshot(func(n *notebook) io.WriterTo {
		if isViewLive {
			return notebookView{n}
		}
		return notebookView{&notebook{Total: n.Total, Notes: maps.Clone(n.Notes)}}
	}, func(n *notebook, from io.Reader) error {
		n.format = fmt.Sprint
		return json.NewDecoder(from).Decode(n)
	})
	drystone.Write(app, "note", func(n *notebook, _ *drystone.Context, key string) (bool, error) {
		return true, note(n, key)
	})
	return app
}

// note stores a struct, which is restored as a map whose keys have another order.
func (n *notebook) note(key string) error {
	if n.Notes == nil {
		n.Notes = map[string]any{}
	}
	n.Total++
	n.Notes[key] = struct{ Z, A int }{n.Total, 1}
	return nil
}

// checkLicenses checks an application with the writes "issue" and "use".
func checkLicenses(t *testing.T, issue, use func(*licenses, time.Time, string) string) {
	app := drystone.New[licenses]("licenses")
	declare := func(name string, do func(*licenses, time.Time, string) string) {
		drystone.Write(app, name, func(l *licenses, c *drystone.Context, key string) (string, error) {
			return do(l, c.Now, key), nil
		})
	}
	declare("issue", issue)
	declare("use", use)
	Check(t, app)
}

func issueForAYear(l *licenses, now time.Time, key string) string {
	l.Until.Set(key, now.AddDate(1, 0, 0))
	return ""
}

var ownerByLicense = map[string]string{}

var hiddenMistakes = map[string]struct {
	check func(*testing.T)
	want  []string
}{
	"expiry": {func(t *testing.T) {
		checkLicenses(t, issueForAYear, func(l *licenses, _ time.Time, key string) string {
			until, found := l.Until.Get(key)
			return fmt.Sprint(found && time.Now().Before(until))
		})
	}, []string{"use(", "It reads the system clock"}},
	"package-variable": {func(t *testing.T) {
		checkLicenses(t, func(_ *licenses, now time.Time, key string) string {
			ownerByLicense[key] = now.String()
			return ""
		}, func(_ *licenses, _ time.Time, key string) string { return ownerByLicense[key] })
	}, []string{"use(", "package variable"}},
	"local-minute": {func(t *testing.T) {
		checkLicenses(t, issueForAYear, func(l *licenses, now time.Time, _ string) string {
			l.Minute = time.Unix(now.Unix(), 0).Minute()
			return ""
		})
	}, []string{"use(", "the field .Minute differs", "time zone"}},
	"local-time-in-parallel": {func(t *testing.T) {
		t.Parallel()
		checkLicenses(t, issueForAYear, func(l *licenses, now time.Time, key string) string {
			l.Until.Set(key, time.Unix(now.Unix(), 0))
			return ""
		})
	}, []string{"a local time in the field .Until.", "time zone"}},
	"any-live-view": {func(t *testing.T) {
		Check(t, newNotebook(true, (*notebook).note))
	}, []string{"note(", "the field .Total", "App.Snapshot"}},
	"any-half-done": {func(t *testing.T) {
		Check(t, newNotebook(false, func(n *notebook, _ string) error {
			n.Total++
			return errors.New("no")
		}))
	}, []string{"note(", "returns an error, but has changed the field .Total"}},
	"any-clock": {func(t *testing.T) {
		Check(t, newNotebook(false, func(n *notebook, _ string) error {
			n.Notes = map[string]any{"year": time.Now().Year()}
			return nil
		}))
	}, []string{"note(", "the field .Notes[year] differs", "It reads the system clock"}},
}

func TestHiddenMistakes(t *testing.T) {
	if name := os.Getenv(mistake); name != "" {
		hiddenMistakes[name].check(t)
		return
	}
	for name, m := range hiddenMistakes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			again := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^TestHiddenMistakes$")
			again.Env = append(os.Environ(), mistake+"="+name)
			output, err := again.CombinedOutput()
			for _, want := range m.want {
				if err == nil || !strings.Contains(string(output), want) {
					t.Errorf("Check does not fail with %q:\n%s", want, output)
				}
			}
		})
	}
}

func TestCheckPassesAStateWithInterfaces(t *testing.T) {
	slow.Long(t)
	local := time.Local
	Check(t, newNotebook(false, (*notebook).note))
	if time.Local != local {
		t.Error("Check has left another time zone")
	}
}

func TestCheckPassesAProgramThatChoosesUTC(t *testing.T) {
	slow.Long(t)
	defer localzone.Swap(localzone.Swap(time.UTC))
	type clock struct {
		Zone *time.Location
		Hour int
	}
	app := drystone.New[clock]("clock")
	drystone.Write(app, "tick", func(c *clock, ctx *drystone.Context, _ drystone.None) (int, error) {
		c.Zone = time.UTC
		c.Hour = time.Unix(ctx.Now.Unix(), 0).Hour()
		return c.Hour, nil
	})
	Check(t, app)
}
