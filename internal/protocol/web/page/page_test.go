package page

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
)

func get(f *File, headers ...string) *http.Response {
	r := httptest.NewRequest("GET", "/", nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	f.Serve(w, r, nil)
	return w.Result()
}

func TestUnchangedFilesTravelOnce(t *testing.T) {
	for name, f := range Files() {
		first := get(f, "Accept-Encoding", "gzip")
		tag := first.Header.Get("ETag")
		if first.StatusCode != 200 || f.kind == "" ||
			first.Header.Get("Content-Security-Policy") != policy {
			t.Errorf("%q: %d %v", name, first.StatusCode, first.Header)
		}
		again := get(f, "Accept-Encoding", "gzip", "If-None-Match", tag)
		if again.StatusCode != 304 {
			t.Errorf("%q: asked again with %s: %d", name, tag, again.StatusCode)
		}
		plain := get(f)
		if plain.Header.Get("Content-Encoding") != "" ||
			f.packed != nil && plain.Header.Get("ETag") == tag {
			t.Errorf("%q: without gzip: %v", name, plain.Header)
		}
	}
}

func TestWithoutDocs(t *testing.T) {
	script := "// x\n//\n/** y */\na;\n// z\n/**\n * b\n */\nc('/** d */');\n  /** e */ (f).g;"
	got := withoutDocs([]byte(script))
	want := "\n\n\na;\n// z\n\n\n\nc('/** d */');\n (f).g;"
	if string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestThePageIsSmall(t *testing.T) {
	const most = 216 << 10
	total := 0
	for name, f := range Files() {
		if !strings.HasSuffix(name, ".jsonl.gz") {
			total += f.Size()
		} else if f.Size() > 8<<10 { // a recording is loaded only when it is opened
			t.Errorf("the recording %s has %d bytes", name, f.Size())
		}
	}
	if total > most {
		t.Errorf("all files have %d bytes; %d is the most", total, most)
	}
	t.Logf("%d bytes in %d files", total, len(Files()))
}

// Each step of a lesson has one sentence for its action, and one for its result. The browser tests
// count them again as they are shown.
func TestLessonStepsHaveTwoSentences(t *testing.T) {
	const maxWords = 24
	var (
		placeholder = regexp.MustCompile(`\$\{[^{}]*\}`)
		literal     = regexp.MustCompile("\"[^\"\n]*\"|'[^'\n]*'|`[^`]*`")
		sentenceEnd = regexp.MustCompile(`[.!?](\s|\\n|.$)`)
		comment     = regexp.MustCompile(`(?s)/\*.*?\*/|//[^\n]*`)
		other       = regexp.MustCompile(`(?m)(about|button): "[^"]*"`)
	)
	total := 0
	for name, f := range Files() {
		script := string(f.plain)
		steps := strings.Count(script, `button: "`)
		if !strings.HasPrefix(name, "page/lesson") || steps == 0 {
			continue
		}
		total += steps
		script = other.ReplaceAllString(comment.ReplaceAllString(script, ""), "")
		texts := 0
		for _, text := range literal.FindAllString(placeholder.ReplaceAllString(script, "x"), -1) {
			sentences := len(sentenceEnd.FindAllString(text, -1))
			texts += min(sentences, 1)
			if words := len(strings.Fields(text)); sentences > 1 || words > maxWords {
				t.Errorf("%s: %d sentences of %d words: %s", name, sentences, words, text)
			}
		}
		// A step that differs on real nodes has a text for each case.
		if want := 2*steps + strings.Count(script, "say: ({ real })"); texts != want {
			t.Errorf("%s has %d texts for %d steps, want %d", name, texts, steps, want)
		}
	}
	if total < 50 {
		t.Errorf("found only %d steps", total)
	}
}

// Scripts are held to the length of Go files, and whatever they import is served. No file names
// another host, but for the names of XML.
func TestFilesAreWhole(t *testing.T) {
	imports := regexp.MustCompile(`(?m)^(?:import|export)[^;]*? from "\./([^"]+)";`)
	hosts := regexp.MustCompile(`(?:https?:)?//[a-z0-9-]+\.[a-z]{2,}`)
	own := os.DirFS("files")
	names, err := fs.Glob(own, "*")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, name := range names {
		body, err := fs.ReadFile(own, name)
		if err != nil {
			continue // a directory
		}
		if n := strings.Count(string(body), "\n"); n > 500 {
			t.Errorf("%s has %d lines, at most 500", name, n)
		}
		for _, host := range hosts.FindAllString(string(body), -1) {
			if host != "http://www.w3" {
				t.Errorf("%s names the host %s", name, host)
			}
		}
		for _, m := range imports.FindAllStringSubmatch(string(body), -1) {
			found++
			if Files()["page/"+m[1]] == nil {
				t.Errorf("%s imports %s, which is not served", name, m[1])
			}
		}
	}
	if found < 40 {
		t.Errorf("found only %d imports", found)
	}
}
