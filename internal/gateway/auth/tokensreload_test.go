package auth

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/operation"
)

func TestTokensFileChanges(t *testing.T) {
	line := func(name string, role operation.Role, prefix string) string {
		return Grant{name, role, prefix}.Line(name)
	}
	a, b, c := line("a", operation.Writer, "a/"), line("b", operation.Reader, ""),
		line("c", operation.Reader, "c/")
	const second, due = time.Second, 4500 * time.Millisecond
	typo, invalid := "typo\n", warning.TokensFileInvalid
	none := warning.NoTokens + invalid
	mistypedA, lowerA := strings.Replace(a, "write", "wrte", 1), line("a", operation.Reader, "a/")
	movedA, renamedA := line("a", operation.Writer, "z/"), "z"+a[1:]
	utf16 := func(ascii string) string { return strings.Join(strings.Split(ascii, ""), "\x00") + "\x00" }
	// A tool that cuts UTF-16LE at a line break leaves that character's second byte behind.
	cutUTF16 := func(ascii string) string { return "\xff\xfe" + strings.TrimSuffix(utf16(ascii), "\x00") }
	type step struct {
		content string
		lasts   time.Duration
	}
	for name, test := range map[string]struct {
		steps []step
		want  []string // each set of tokens that comes into force after a and b
		warns warning.Kind
	}{
		"empty for 3.5 s":         {steps: []step{{"", 3500 * time.Millisecond}, {a + b, 9 * second}}},
		"line by line":            {steps: []step{{"", second}, {b, 2 * second}, {b + a, 9 * second}}},
		"cut within a line":       {steps: []step{{"", second}, {a[:20], 2 * second}, {a + b, 9 * second}}},
		"stays cut within a line": {[]step{{a[:20], 9 * second}}, []string{b}, invalid},
		"cut before a prefix": {
			steps: []step{{strings.TrimSuffix(a, " a/\n"), 3 * second}, {a + b, 9 * second}}},
		"a new line, cut before its prefix": {
			steps: []step{{a + b + strings.TrimSuffix(c, " c/\n"), 3 * second}, {a + b + c, second}},
			want:  []string{a + b + c}},
		"added": {steps: []step{{a + b + c, second}}, want: []string{a + b + c}},
		"no final newline": {
			steps: []step{{a + b + c[:len(c)-1], 5 * second}}, want: []string{a + b + c}},
		"revoked": {steps: []step{{a, 4500 * time.Millisecond}}, want: []string{a}},
		"restricted": {steps: []step{{a + line("b", operation.Monitor, ""), 4500 * time.Millisecond}},
			want: []string{a + line("b", operation.Monitor, "")}},
		"revoked, and then edited": {
			steps: []step{{a, second}, {a + c, 2 * second}, {"#\n" + a + c, 1500 * time.Millisecond}},
			want:  []string{a + b + c, a + c}},
		"emptied": {[]step{{"", 5 * second}}, []string{""}, warning.NoTokens},
		"invalid": {[]step{{"broken", 9 * second}}, nil, warning.TokensFileInvalid},

		"commented out with ;":  {steps: []step{{a + ";" + b, due}}, want: []string{a}},
		"commented out with //": {steps: []step{{a + "  // " + b, due}}, want: []string{a}},

		"typo alone":          {[]step{{mistypedA + b, due}}, []string{b}, invalid},
		"typo, fixed in time": {steps: []step{{mistypedA + b, 3 * second}, {a + b, due}}},
		"typo, fixed later": {steps: []step{{mistypedA + b, due}, {lowerA + b, second}},
			want: []string{b, lowerA + b}},
		"typo beside the former line": {[]step{{a + mistypedA + b, due}}, []string{b}, invalid},
		"typo joins lines":            {[]step{{a[:len(a)-1] + b, due}}, []string{""}, none},
		"typo, deleted":               {[]step{{mistypedA, due}}, []string{""}, none},
		"typo, no line break": {
			[]step{{b + strings.TrimSpace(mistypedA), due}}, []string{b}, invalid},
		"typo before the hash": {
			[]step{{strings.Replace(a, ":", "", 1), due}}, []string{""}, none},
		"typo, all deleted": {
			[]step{{FileHeader + typo, due}}, []string{""}, none},
		"typo, commented out":     {[]step{{a + typo + "\t;" + b, due}}, []string{a}, invalid},
		"typo, hash in a comment": {[]step{{a + "typo # " + b, due}}, []string{a}, invalid},
		"typo, lowered":           {[]step{{lowerA + b + typo, due}}, []string{lowerA + b}, invalid},
		"typo, other prefix":      {[]step{{movedA + b + typo, due}}, []string{b}, invalid},
		"typo, renamed":           {[]step{{renamedA + b + typo, due}}, []string{renamedA + b}, invalid},
		"typo, renamed and raised": {
			[]step{{"z" + line("a", operation.Admin, "")[1:] + b + typo, 9 * second}},
			[]string{renamedA + b}, invalid},
		"typo, lowered and widened": {
			[]step{{line("a", operation.Reader, "") + b + typo, 9 * second}}, []string{lowerA + b}, invalid},
		"a stray letter at the end": {[]step{{a + "a", due}}, []string{a}, invalid},
		"typo, added and raised": {
			[]step{{line("a", operation.Admin, "") + b + c + typo, 9 * second}}, nil, invalid},
		"typo, BOM and CRLF": {
			[]step{{"\ufeff" + strings.ReplaceAll(a+typo, "\n", "\r\n"), due}}, []string{a}, invalid},
		"typo, UTF-16": {[]step{{"\xff\xfe" + utf16(a+typo), due}}, []string{a}, invalid},
		"half of a surrogate pair": {
			[]step{{"\xff\xfe\x01\xd8" + utf16("\n"+a), due}}, []string{a}, invalid},
		"cut within a character":     {[]step{{cutUTF16(a + b[:20]), due}}, []string{a}, invalid},
		"UTF-16 without a mark":      {[]step{{utf16(a), due}}, []string{a}, invalid},
		"UTF-16, first line deleted": {[]step{{"\x00" + utf16(a), due}}, []string{a}, invalid},
		"UTF-16, last line deleted":  {[]step{{cutUTF16(b), due}}, []string{b}, invalid},
		"UTF-16, cut after a prefix": {[]step{{cutUTF16(a), due}}, []string{a}, invalid},
		"UTF-16, last token deleted": {
			[]step{{cutUTF16("# team\n"), due}}, []string{""}, none},
		"UTF-16, a byte inserted": {
			[]step{{"\xff\xfe" + utf16(a) + "#" + utf16("\n"+b), 9 * second}}, nil, invalid},
		"UTF-16, a byte inserted before a typo": {
			[]step{{"\xff\xfe#" + utf16("\n"+mistypedA+b), due}}, []string{b}, invalid},
		"UTF-16, a byte inserted before a lowered role": {
			[]step{{"\xff\xfe#" + utf16("\n"+lowerA+b), due}}, []string{lowerA + b}, invalid},
		"UTF-16, half of a surrogate pair after a prefix": {
			[]step{{"\xff\xfe" + utf16(a[:len(a)-1]+" #") + "\x00\xd8" + utf16("\n"+b), due}},
			[]string{b}, invalid},
		"UTF-16, commented out with a byte": {
			[]step{{"\xff\xfe" + utf16(FileHeader) + "#" + utf16(b+a), due}}, []string{a}, invalid},
		"UTF-16 without a mark, renamed": { // the byte 0xe9 and a zero are é
			[]step{{utf16(b) + "\xe9\x00" + utf16(a[1:]), due}}, []string{"é" + a[1:] + b}, invalid},
		"UTF-16 without a mark, lowered": {
			[]step{{utf16(lowerA + b), due}}, []string{lowerA + b}, invalid},
		"UTF-16, the byte of a line break in a comment": { // the bytes 0x0a and 0x4e are 上
			[]step{{"\xff\xfe" + utf16(a+typo+"#") + "\x0a\x4e" + utf16(b), due}}, []string{a}, invalid},
		"UTF-16, commented out with two bytes": {
			[]step{{cutUTF16(a) + "# \x00" + utf16(b), due}}, []string{a}, invalid},
		"UTF-16, all commented out with bytes": {
			[]step{{"\xff\xfe#" + utf16(a) + "##" + utf16(b), due}},
			[]string{""}, none},
		"UTF-16BE without a mark, renamed": {
			[]step{{"\x00" + utf16(b) + "\xe9\x00" + utf16(a[1:len(a)-1]) + "\n", due}},
			[]string{"é" + a[1:] + b}, invalid},
		"UTF-16, cut in its first character": {[]step{{"\xff\xfe\x00", 9 * second}}, nil, invalid},
		"UTF-8, cut in a character":          {[]step{{"# team\n\xc3", 9 * second}}, nil, invalid},
		"UTF-32, lowered":                    {[]step{{utf16(utf16(lowerA + b)), due}}, []string{lowerA + b}, invalid},
		"UTF-32, cut":                        {[]step{{utf16(utf16(a + b[:20])), due}}, []string{a}, invalid},
		"Latin-1 in a comment":               {steps: []step{{a + "# caf\xe9\n", due}}, want: []string{a}},
		"UTF-32":                             {[]step{{"\xff\xfe\x00\x00" + utf16(utf16("#"+b+a)), due}}, []string{a}, invalid},
		"typo, line by line": {
			[]step{{typo + a, 3 * second}, {typo + a + b, 9 * second}}, nil, invalid},
		"typo after a revocation": {
			[]step{{a, 2 * second}, {a + typo, 2500 * time.Millisecond}}, []string{a}, invalid},
		"typo, deleted and put back": {
			[]step{{a + typo, due}, {a + b + typo, second}}, []string{a, a + b}, invalid},
		"typo, then a wrong file": {
			[]step{{a + typo, due}, {"broken", 9 * second}}, []string{a}, invalid},
		"two grants for a hash":   {[]step{{lowerA + a + b, due}}, []string{b}, invalid},
		"cut within a later line": {[]step{{a + b[:20], due}}, []string{a}, invalid},
	} {
		synctest.Test(t, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "tokens")
			write := func(content string) {
				if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			board := warning.NewBoard(slog.New(slog.DiscardHandler))
			if _, err := LoadTokens(path, board, nil); err == nil {
				t.Fatal("a missing file was loaded")
			}
			write(a + b)
			var got, want []string
			f, err := LoadTokens(path, board, func(tokens Tokens) { got = append(got, tokens.Digest()) })
			if err != nil {
				t.Fatal(err)
			}
			done := make(chan struct{})
			go f.Run(done)
			time.Sleep(time.Millisecond) // so that no write coincides with a poll
			for _, s := range test.steps {
				write(s.content)
				time.Sleep(s.lasts)
			}
			close(done)
			synctest.Wait()
			for _, content := range test.want {
				tokens, _ := ParseTokens([]byte(content))
				want = append(want, tokens.Digest())
			}
			var warns warning.Kind
			for _, w := range board.Merge(nil) {
				warns += w.Kind
			}
			if !slices.Equal(got, want) || warns != test.warns {
				t.Errorf("%s: got %s and the warning %q, want %s", name, got, warns, want)
			}
		})
	}
}

// The bytes of these names look like other letters, or like the start of a comment.
func TestInvalidWideFileKeepsNamesOutsideASCII(t *testing.T) {
	kept := Grant{"лена", operation.Writer, "a/"}.Line("a") +
		Grant{"上海", operation.Reader, ""}.Line("b")
	deleted := Grant{"c", operation.Reader, ""}.Line("c")
	inForce, _ := ParseTokens([]byte(kept + deleted))
	want, _ := ParseTokens([]byte(kept))
	for name, test := range map[string]struct {
		encoding encoding.Encoding
		text     string
	}{
		"UTF-32LE": {utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), kept},
		"UTF-32BE": {utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM), kept},
		"UTF-16 with a typo": {
			unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
			kept + strings.Replace(deleted, "read", "raed", 1),
		},
	} {
		content, err := test.encoding.NewEncoder().Bytes([]byte(test.text))
		if err != nil {
			t.Fatal(err)
		}
		file := parseInvalidTokens(content, nil)
		got := file.remaining(inForce, inForce)
		if !file.isEditOf(inForce) || len(want) != 2 || !maps.Equal(got, want) {
			t.Errorf("%s: the tokens are %v, want %v", name, got, want)
		}
	}
}

func TestInvalidLineLeavesItsTokenNoRole(t *testing.T) {
	own := Grant{"app", operation.Admin, ""}.Line("app")
	first := Grant{"a", operation.Writer, "a/"}.Line("a")
	last := Grant{"z", operation.Admin, ""}.Line("z")
	inForce, _ := ParseTokens([]byte(first + own + last))
	want, _ := ParseTokens([]byte(first + last))
	for _, edit := range [][2]string{
		{"admin", "raed"}, {"admin", "adminé"}, {"admin", "адмін"}, {"admin ", ""}, {"admin ", "admin"},
		{"admin", "admin read"}, {"app ", ""}, {"app", "a\x01pp"}, {"app", "my app"},
		{"sha256:", "sha265:"}, {"sha256:", ""}, {"sha256:", "sha256:0"}, {"\n", "g\n"},
		{"\n", " app/\n"}, {"\n", " %zz\n"}, {"\n", " a b\n"}, {own, "app admin\n"},
		{own, own + strings.Replace(own, "admin", "read", 1)},
	} {
		for _, e := range []encoding.Encoding{
			unicode.UTF8, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
			unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
			unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
		} {
			text := first + strings.Replace(own, edit[0], edit[1], 1) + last
			content, _ := e.NewEncoder().Bytes([]byte(text))
			_, err := ParseTokens(content)
			file := parseInvalidTokens(content, err)
			got := file.remaining(inForce, inForce)
			if err == nil || !file.isEditOf(inForce) || !maps.Equal(got, want) {
				t.Errorf("%q in %v: the error is %v, and the tokens are %v", edit, e, err, got)
			}
		}
	}
}
