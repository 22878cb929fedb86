package web_test

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// scene is what a user meets on a bad day: each request of it and each reply to it are in a golden
// file of its name.
type scene struct {
	name string
	day  func(*webtest.Service) // what is wrong with the cluster
	ask  func(*apitest.Server) apitest.Reply
}

var scenes = slices.Concat(refusals, memberScenes, clusterScenes, sessionScenes, callScenes,
	malformedScenes, keyScenes, leaseScenes, txnScenes, faultScenes, tokenScenes)

// Every scene reads as its golden file has it.
func TestScenes(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	names := map[string]bool{}
	for _, s := range scenes {
		if names[s.name] {
			t.Errorf("there are two scenes %s", s.name)
		}
		names[s.name] = true
		t.Run(s.name, func(t *testing.T) {
			f := apitest.Start(t)
			f.Handle("GET /panic", func(*web.Exchange) { panic("boom") })
			f.Service.With(s.day)
			s.ask(f)
			var got []byte
			for _, e := range f.Contract.Exchanges() {
				got = append(got, e...)
			}
			file := filepath.Join("testdata", "scenes", s.name+".txt")
			if *update {
				writeFile(t, file, got)
			}
			if want, _ := os.ReadFile(file); !bytes.Equal(got, want) {
				t.Errorf("got\n%s\nwant\n%s\n(-update writes it anew)", got, want)
			}
		})
	}
	if files, _ := filepath.Glob("testdata/scenes/*.txt"); len(files) != len(scenes) {
		t.Errorf("%d golden files for %d scenes", len(files), len(scenes))
	}
}

// bareWords are those of a library or of a mistake in a format: no user can act on them.
var bareWords = regexp.MustCompile(`context (deadline|canceled)|\bEOF\b|dial tcp|i/o timeout|` +
	`connection re(fused|set)|broken pipe|%!|<nil>|\*errors|goroutine |panic: |0x[0-9a-f]{6}`)

// No golden file has the words of a library in it, and each problem has all of its fields, with
// something in them. Every code of the table is in one.
func TestScenesInWords(t *testing.T) {
	files, _ := filepath.Glob("testdata/scenes/*.txt")
	if len(files) < 60 {
		t.Fatalf("only %d golden files", len(files))
	}
	problems, met := 0, map[string]bool{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if words := bareWords.FindString(line); words != "" && !strings.HasPrefix(line, "GET ") {
				t.Errorf("%s: %q in %s", file, words, line)
			}
			if !strings.HasPrefix(line, `{"type":`) {
				continue
			}
			problems++
			met[regexp.MustCompile(`"code":"([a-z_]+)"`).FindStringSubmatch(line)[1]] = true
			for _, field := range []string{"code", "outcome", "request_id", "next", "detail"} {
				if !regexp.MustCompile(`"` + field + `":"[^"]`).MatchString(line) {
					t.Errorf("%s: no %s in %s", file, field, line)
				}
			}
			if !regexp.MustCompile(`"retry_safe":(true|false)`).MatchString(line) {
				t.Errorf("%s: no retry_safe in %s", file, line)
			}
			if !regexp.MustCompile(`"detail":"[^"]*(\\"[^"]*)*[.…]",`).MatchString(line) {
				t.Errorf("%s: the detail is no sentence: %s", file, line)
			}
		}
	}
	for _, e := range apitest.Application.ErrorTable() {
		if len(e.Statuses) > 0 && !met[string(e.Code)] {
			t.Errorf("no scene shows %s", string(e.Code))
		}
	}
	if problems < 60 {
		t.Errorf("only %d problems", problems)
	}
}
