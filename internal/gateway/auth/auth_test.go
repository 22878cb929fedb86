package auth

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/operation"
)

var (
	reader = Grant{Name: "shop", Role: operation.Reader, Prefix: "a b/#+%é"}
	digits = fmt.Sprintf("%x", HashOf("secret"))
)

func TestParseTokensAsPeopleSaveThem(t *testing.T) {
	line := reader.Line("secret")
	if want := "shop read sha256:" + digits + " a%20b/%23+%25%C3%A9\n"; line != want {
		t.Fatalf("line = %q, want %q", line, want)
	}
	bare, other := strings.TrimSpace(line), reader.Line("revoked")
	for name, content := range map[string]string{
		"plain":            FileHeader + line,
		"no final newline": bare,
		"BOM and CRLF":     "\ufeff# c\r\n\r\n" + bare + "\r\n",
		"CR":               "# c\r" + bare + "\r",
		"tabs and comment": " " + strings.ReplaceAll(bare, " ", " \t") + " # for the shop",
		"upper case":       "shop" + strings.ToUpper(bare[4:82]) + bare[82:],
		"UTF-16":           "\xff\xfe" + strings.Join(strings.Split(line, ""), "\x00") + "\x00",
		"twice":            line + line,
		"other comments":   "\ufeff;" + other + "\t// " + other + " ; a note\r\n//" + other + line,
	} {
		got, err := ParseTokens([]byte(content))
		if err != nil || !maps.Equal(got, Tokens{HashOf("secret"): reader}) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func TestParseTokensNamesTheLineAndQuotesNothing(t *testing.T) {
	for line, want := range map[string]string{
		"secret":                                "found 1 field",
		"a read secret":                         "third field",
		"a read sha256:" + digits[2:]:           "third field",
		"a secret sha256:" + digits:             "role must be",
		"a none sha256:" + digits:               "role must be",
		"a admin sha256:" + digits + " secret":  "cannot have a prefix",
		"a read sha256:" + digits + " secret%":  "percent-encoded",
		"a read sha256:" + digits + " secret b": "found 5 fields",
		"a\x1b read sha256:" + digits:           "control characters",
		"a write sha256:" + digits:              "line 1 has the same hash",
	} {
		_, err := ParseTokens([]byte(reader.Line("secret") + line))
		if got := fmt.Sprint(err); !strings.HasPrefix(got, "line 2: ") || !strings.Contains(got, want) ||
			strings.Contains(got, "secret") {
			t.Errorf("%q: %v, want %q", line, err, want)
		}
	}
}

func FuzzParseTokens(f *testing.F) {
	f.Add([]byte(FileHeader + reader.Line("secret")))
	f.Fuzz(func(t *testing.T, content []byte) {
		tokens, err := ParseTokens(content)
		if err != nil {
			inForce := Tokens{HashOf("secret"): reader}
			for hash := range parseInvalidTokens(content, err).remaining(inForce, inForce) {
				if hash != HashOf("secret") {
					t.Errorf("an invalid file has added the token %x", hash)
				}
			}
		}
		for _, grant := range tokens {
			again, err := ParseTokens([]byte(FileHeader + grant.Line("secret")))
			if err != nil || again[HashOf("secret")] != grant {
				t.Errorf("%+v is read back as %+v, %v", grant, again, err)
			}
		}
	})
}

// A file in another encoding would otherwise count as empty, and revoke every token.
func TestParseTokensRefusesUTF32(t *testing.T) {
	if tokens, err := ParseTokens([]byte("\xff\xfe\x00\x00#\x00\x00\x00")); err == nil {
		t.Errorf("got %d tokens and no error", len(tokens))
	}
}
