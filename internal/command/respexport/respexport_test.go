package respexport

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
)

// FuzzStrings checks that any bytes arrive as they are.
func FuzzStrings(f *testing.F) {
	f.Add("\xff\r\n")
	f.Add("")
	f.Fuzz(func(t *testing.T, s string) {
		encoded := base64.StdEncoding.EncodeToString([]byte(s))
		if got := (&line{Encoding: "base64"}).decode(encoded); got != s {
			t.Fatalf("%q is decoded as %q", s, got)
		}
		e, err := Scan(strings.NewReader(
			fmt.Sprintf(`{"type":"key","name":%q,"encoding":"base64","value":%[1]q}`, encoded)))
		if err != nil {
			t.Fatal(err)
		}
		out, bulk := &strings.Builder{}, fmt.Sprintf("$%d\r\n%s\r\n", len(s), s)
		if err := e.Write(out, false); err != nil || !strings.HasSuffix(out.String(), bulk+bulk) {
			t.Errorf("%q becomes %q: %v", s, out, err)
		}
	})
}
