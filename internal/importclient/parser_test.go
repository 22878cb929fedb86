package importclient

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/rules"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const (
	firstLine = `{"format":"drystone export","version":1,"index":8}` + "\n"
	lastLine  = `{"format":"drystone export","version":1,"index":8,"end":true}` + "\n"
	keyLine   = `{"type":"key","name":"a","ttl_ms":1000,"value":"é😀/\n"}` + "\n"
	stackLine = `{"type":"stack","name":"s","items":["x","y"],"deliveries":[0,2]}` + "\n"
	dataLines = keyLine + stackLine + `{"type":"decision","name":"/w==","encoding":"base64","value":""}
{"type":"stack","name":"s","delayed":[{"value":"z","delay_ms":5,"end":"bottom"}]}
{"type":"hash","name":"h","fields":[["f","1"]]}
{"type":"set","name":"a","db":3,"members":["m"]}
{"type":"zset","name":"z","scores":[["m","1.5"],["n","-0"],["o","-inf"]]}
{"type":"stream","name":"x","last_id":"9-0","entries":[{"id":"5-1","fields":[["k","v"]]}]}
`
)

var currentRules = rules.Of(api.ClusterVersion)

// identify returns the ID of an input, and checks that the store accepts each of its parts.
func identify(t *testing.T, r io.Reader) (string, error) {
	in, err := readImport(r, importLimits{maxValueBytes: 10})
	if err != nil {
		return "", err
	}
	defer in.close()
	return in.id, in.each(func(p *importPart) error {
		b := importer.Batch{ID: in.id[:importer.IDBytes], From: 1, Parts: p.append(nil)}
		if _, code := b.Validate(10, currentRules); code != execution.OK {
			t.Errorf("the store refuses line %d with code %d", p.line, code)
		}
		return nil
	})
}

func inUTF16(text string, order binary.ByteOrder) string {
	encoded, _ := binary.Append(nil, order, utf16.Encode([]rune(text)))
	return string(encoded)
}

func TestImportAsPeopleSave(t *testing.T) {
	// With another ID, an import that an earlier release has begun would not resume.
	const want = "9d5cb96eb80cdb32166fa6c5af59a14700fb765593ed14e67ec006dc7834914a"
	const clean = firstLine + dataLines + lastLine
	with := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(clean) }
	for name, text := range map[string]string{
		"clean": clean, "grep": dataLines, "byte-order mark": "\ufeff" + clean,
		"CRLF": with("\n", "\r\n"), "CR": with("\n", "\r"), "empty lines": with("\n", "\n \t\n\n"),
		"no last newline": strings.TrimSpace(clean),
		"UTF-16LE":        inUTF16("\ufeff"+with("\n", "\r\n"), binary.LittleEndian),
		"UTF-16BE":        inUTF16("\ufeff"+clean, binary.BigEndian),
		"spaces":          with(",", " ,\t", ":", " : ", "{", " { ", "]", " ] ", `"key"`, `" key "`),
		"letter case":     with("type", "Type", "key", "KEY", "base64", "Base64", "bottom", "BOTTOM"),
		"escapes":         with("é😀/", `\u00e9\uD83D\ude00\/`),
		"order of fields": with(`"type":"hash","name":"h"`, `"name":"h","type":"hash"`),
		"numbers":         with("1000", "1e3", `"1.5"`, "1.50", `"db":3`, `"db":3.0`),
		"defaults":        with(`"h"`, `"h","db":0,"ttl_ms":null,"value":null`, ":8", `:9,"name":"p"`),
		"object":          with(`[["f","1"]]`, `{"f":"1"}`),
		"absolute times": with("1000,", `1000,"expires_at":"2001-01-01T00:00:00Z",`,
			":5,", `:5,"at":"2040-01-01 09:00:00.5+01:00",`),
		"two exports": with(keyLine, keyLine+lastLine+"\ufeff"+firstLine),
	} {
		if got, err := identify(t, iotest.OneByteReader(strings.NewReader(text))); got != want {
			t.Errorf("%s: ID %s, %v", name, got, err)
		}
	}
}

var importMistakes = [][2]string{
	{"", "the input is empty"},
	{"\ufeff\r\n\n", "the input is empty"},
	{firstLine + keyLine, "line 2: the export is cut"},
	{keyLine + lastLine, "line 2: the export is cut"},
	{firstLine + firstLine + lastLine, "line 2: the export that begins on line 1 is cut"},
	{"\n" + keyLine[:20], "line 2: the input is cut"},
	{"{\n  \"type\": \"key\"\n}", "line 1: the JSON object does not end on its line"},
	{"[" + keyLine + "]", "line 1: the input is a JSON array"},
	{"\x1f\x8b\x08", "line 1: the input is compressed with gzip"},
	{"drystone backup\n\x01", "line 1: the input is a backup"},
	{"name,value", "line 1: expected a JSON object"},
	{"{'type':'key'}", "line 1: the line is not valid JSON at byte 2"},
	{"{\"name\":\"\xe9\"}", "line 1: the line is not valid UTF-8"},
	{inUTF16(keyLine, binary.LittleEndian), "line 1: unsupported encoding UTF-16LE without a byte-"},
	{"\xff\xfe\x00\x00{\x00\x00\x00", "line 1: unsupported encoding UTF-32LE"},
	{inUTF16("\ufeff"+keyLine, binary.BigEndian) + "\n", "line 2: the line is not valid UTF-8"},
	{strings.Replace(inUTF16("\ufeff\n"+keyLine, binary.BigEndian), "\xde\x00", "", 1),
		"line 2: the line is not valid UTF-8"},
	{`{"format":"drystone export","version":2}`, "line 1: the export has format version 2"},
	{`{"type":"list"}`, "line 1: type must be key, stack"},
	{`{"type":"key","name":"a","ttl":1}`, `line 1: unknown field "ttl"`},
	{`{"type":"key","name":"a","NAME":"b"}`, `line 1: the field "name" is given twice`},
	{`{"type":"key","name":""}`, "line 1: the name has 0 bytes"},
	{`{"type":"key","name":"a"}`, "line 1: value is missing"},
	{`{"type":"key","name":"a","value":1}`, "line 1: value must be a string"},
	{`{"type":"key","name":"a","value":"12345678901"}`, "line 1: value is too large"},
	{`{"type":"key","name":"\ud800"}`, "line 1: name has half of a surrogate pair"},
	{`{"type":"key","name":"a","encoding":"base64"}`, "line 1: name must be padded"},
	{`{"type":"key","db":16}`, "line 1: db must be an integer from 0 to 15"},
	{`{"type":"key","ttl_ms":-1}`, "line 1: ttl_ms must be"},
	{`{"type":"key","expires_at":"2030-01-01T09:00:00"}`, "line 1: expires_at must be an RFC 3339"},
	{`{"type":"stack","name":"s","delayed":[{"value":"","at":5}]}`, "line 1: at must be an RFC 3339"},
	{stackLine + `{"type":"stack","name":"s","expires_at":"2030-01-01T09:00:00Z","items":[]}`,
		`line 2: expires_at of "s" differs`},
	{`{"type":"set","name":"a","members":[]}`, `line 1: the set "a" is empty`},
	{`{"type":"zset","name":"a","scores":[["m","nan"]]}`, "line 1: a score must be"},
	{`{"type":"stack","name":"a","items":["x"],"deliveries":[]}`, "line 1: deliveries must have"},
	{dataLines + keyLine, `line 9: the key "a" is given twice, first on line 1`},
	{dataLines + `{"type":"key","name":"s","value":""}`, `line 9: "s" is a key here, and a stack on line 2`},
	{dataLines + `{"type":"hash","name":"h","fields":{"f":"2"}}`, `line 9: the hash "h" has "f" twice`},
	{dataLines + `{"type":"stack","name":"s","ttl_ms":1,"items":[]}`, `line 9: ttl_ms of "s" differs`},
	{strings.Repeat(firstLine+stackLine+lastLine, 2), `line 5: the stack "s" is given twice`},
}

func TestImportMistakes(t *testing.T) {
	for _, c := range importMistakes {
		if _, err := identify(t, strings.NewReader(c[0])); !strings.HasPrefix(fmt.Sprint(err), c[1]) {
			t.Errorf("%q: %v, want %s", c[0], err, c[1])
		}
	}
}

func TestImportDetails(t *testing.T) {
	for _, c := range [][2]string{
		{`"paused":true`, "<nil>"},
		{`"encoding":"base64","failures":[{"error":"!` + strings.Repeat("é", 600) + `"}]`, "<nil>"},
		{`"delayed":[{"value":"","delay_ms":1,"failure":{}}]`, "<nil>"},
		{`"paused":true,"db":1`, "only database 0"},
		{`"paused":true,"failures":[null,null]`, "failures must have one"},
		{`"failures":["x"]`, "a failure must be a JSON object"},
		{`"failures":[{"job":1}]`, `unknown field "job"`},
		{`"failures":[{"failed_at":1}]`, "failed_at must be"},
	} {
		line := `{"type":"stack","name":"jobs","items":[""],` + c[0] + "}"
		_, err := identify(t, strings.NewReader(line))
		if !strings.Contains(fmt.Sprint(err), c[1]) {
			t.Errorf("%s: %v, want %s", line, err, c[1])
		}
	}
}

func TestImportLimits(t *testing.T) {
	for _, c := range []struct{ fields, want string }{
		{`"limit":{"concurrency":1000000,"rate":1000000,"per_ms":86400000}`, "<nil>"},
		{`"limit":{}`, "<nil>"},
		{`"limit":null`, "<nil>"},
		{`"limit":{"concurrency":1},"db":1`, "only database 0"},
		{`"limit":{"rate":1}`, "both rate and per_ms"},
		{`"limit":{"per_ms":1}`, "both rate and per_ms"},
		{`"limit":{"concurrency":1000001}`, "concurrency must be"},
		{`"limit":{"rate":1,"per_ms":86400001}`, "per_ms must be"},
		{`"limit":{"per":1}`, `unknown field "per"`},
		{`"limit":5`, "limit must be a JSON object"},
	} {
		line := `{"type":"stack","name":"jobs","items":[],` + c.fields + "}"
		_, err := identify(t, strings.NewReader(line))
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v, want %s", line, err, c.want)
		}
	}
}

func TestImportJobGroups(t *testing.T) {
	const item, delayed = `"items":["v"],"groups":`, `"delayed":[{"value":"v",`
	for _, c := range []struct{ fields, want string }{
		{item + `[{"name":"a","concurrency":1000000}]`, "<nil>"},
		{item + `[null]`, "<nil>"},
		{item + `[]`, "groups must have one"},
		{item + `["a"]`, "group must be a JSON object"},
		{item + `[{}]`, "a group's name"},
		{item + `[{"name":""}]`, "it must have 1 to 256"},
		{item + `[{"name":"a","concurrency":1000001}]`, "concurrency must be"},
		{item + `[{"name":"a","limit":1}]`, `unknown field "limit"`},
		{item + `[{"name":"a","parked":true}]`, "belongs in delayed"},
		{item + `[{"name":"a"}],"db":1`, "only database 0"},
		{delayed + `"group":{"name":"a","parked":true},"unique":{"name":"u"}}]`, "<nil>"},
		{delayed + `"group":{"name":"a","retry":true},"delay_ms":5}]`, "<nil>"},
		{delayed + `"group":{"name":"a"}}]`, "delay_ms"},
		{delayed + `"group":{"name":"a","parked":true},"delay_ms":5}]`, `field "delay_ms"`},
	} {
		line := `{"type":"stack","name":"jobs",` + c.fields + "}"
		_, err := identify(t, strings.NewReader(line))
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v, want %s", line, err, c.want)
		}
	}
}

// endlessLine counts the bytes that are read from it.
type endlessLine int

func (l *endlessLine) Read(p []byte) (int, error) {
	clear(p)
	*l += endlessLine(len(p))
	return len(p), nil
}

func TestImportOfAHashValueWithinItsMargin(t *testing.T) {
	for _, c := range []struct {
		field, value int // lengths
		accepted     bool
	}{{32, 34, true}, {1, 35, false}, {33, 1, false}} {
		line := fmt.Sprintf(`{"type":"hash","name":"h","fields":[[%q,%q]]}`,
			strings.Repeat("f", c.field), strings.Repeat("v", c.value))
		in, err := readImport(strings.NewReader(line), importLimits{maxValueBytes: 32})
		if err == nil {
			in.close()
		}
		if (err == nil) != c.accepted {
			t.Errorf("%+v: the client returns %v", c, err)
		}

		in, err = readImport(strings.NewReader(line), importLimits{maxValueBytes: 100})
		if err != nil {
			t.Fatal(err)
		}
		in.each(func(p *importPart) error {
			b := importer.Batch{ID: in.id[:importer.IDBytes], From: 1, Parts: p.append(nil)}
			if _, code := b.Validate(32, currentRules); (code == execution.OK) != c.accepted {
				t.Errorf("%+v: the store returns the code %d", c, code)
			}
			return nil
		})
		in.close()
	}
}

func TestImportEndlessLine(t *testing.T) {
	slow.Long(t)
	var read endlessLine
	_, err := identify(t, io.MultiReader(strings.NewReader(keyLine), &read))
	if !strings.HasPrefix(fmt.Sprint(err), "line 2: the line is longer") || read > 41<<20 {
		t.Errorf("after %d bytes: %v", read, err)
	}
}

// FuzzImport checks that an input is refused with an Error, or is valid for the store, and
// that a string is read as package json reads it.
func FuzzImport(f *testing.F) {
	for line := range strings.Lines(dataLines + `"\ud83d\ude00\u00e9\t\\"`) {
		f.Add([]byte(line))
	}
	for _, c := range importMistakes {
		f.Add([]byte(c[0]))
	}
	f.Add([]byte(inUTF16("\ufeff"+keyLine, binary.BigEndian)))
	f.Fuzz(func(t *testing.T, text []byte) {
		_, err := identify(t, bytes.NewReader(text))
		if _, ok := errors.AsType[*Error](err); err != nil && !ok {
			t.Fatal(err)
		}
		want, v := "", rawJSON(bytes.TrimSpace(text))
		if v.is('"') && utf8.Valid(v) && json.Unmarshal(v, &want) == nil {
			if got, ok := v.unquote(); string(got) != want && (ok || !strings.Contains(want, "\ufffd")) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}

func TestSpoolSortsStablyInANamelessFile(t *testing.T) {
	s, r := spool{runBytes: 500}, rand.New(rand.NewPCG(1, 2))
	defer s.close()
	var want []string
	for i := range 2000 {
		record := fmt.Sprintf("%02d%04d", r.IntN(100), i)
		if want = append(want, record); s.add([]byte(record[:2]), []byte(record[2:])) != nil {
			t.Fatal("cannot add", record)
		}
	}
	if _, err := os.Stat(s.file.Name()); err == nil {
		t.Error("the file has a name")
	}
	slices.Sort(want)
	for range 2 {
		var got []string
		err := s.each(func(k, v []byte) error { got = append(got, string(k)+string(v)); return nil })
		if err != nil || !slices.Equal(got, want) {
			t.Fatal(got, err)
		}
	}
}
