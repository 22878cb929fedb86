package client

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/pemfile"
)

// setVariables sets the variables of OptionsFromEnv, which are given without their prefix.
func setVariables(t *testing.T, values map[string]string) {
	for _, name := range []string{"ENDPOINTS", "TOKEN", "CA", "CLIENT_CERT"} {
		t.Setenv("DRYSTONE_"+name, values[name])
	}
}

// newPEM returns a new certificate followed by its key.
func newPEM(t testing.TB) string {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(err, keyErr); err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
}

func savePEM(t *testing.T, dir, content string) string {
	path := filepath.Join(dir, "ca.pem")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestOptionsFromEnvAsTyped(t *testing.T) {
	setVariables(t, map[string]string{"ENDPOINTS": "\ufeffa:1, :2 https://c,\r\n", "TOKEN": "abc\r\n"})
	o, err := OptionsFromEnv()
	if err != nil || !slices.Equal(o.Endpoints, []string{"a:1", "localhost:2", "https://c"}) ||
		o.Token != "abc" || o.TLS != nil {
		t.Errorf("got %+v, %v", o, err)
	}
}

func TestOptionsFromEnvWithTheSystemCAs(t *testing.T) {
	setVariables(t, map[string]string{"CLIENT_CERT": savePEM(t, t.TempDir(), newPEM(t))})
	if o, err := OptionsFromEnv(); err != nil || o.TLS == nil || o.TLS.RootCAs != nil {
		t.Errorf("got %+v, %v", o, err)
	}
}

func TestOptionsFromEnvNamesTheInvalidVariable(t *testing.T) {
	valid := newPEM(t)
	withoutKey, _, _ := strings.Cut(valid, "-----BEGIN PRIVATE")
	for _, invalid := range [][2]string{
		{"ENDPOINTS", "db1"}, {"ENDPOINTS", "redis://db1:1"}, {"TOKEN", "secret word"},
		{"CA", t.TempDir()}, {"CA", savePEM(t, t.TempDir(), "")},
		{"CA", savePEM(t, t.TempDir(), valid+valid[:80])},
		{"CA", savePEM(t, t.TempDir(), valid+strings.Repeat(" ", pemfile.MaxBytes))},
		{"CLIENT_CERT", savePEM(t, t.TempDir(), withoutKey)},
	} {
		setVariables(t, map[string]string{invalid[0]: invalid[1]})
		_, err := OptionsFromEnv()
		if err == nil || !strings.HasPrefix(err.Error(), "DRYSTONE_"+invalid[0]) ||
			strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", invalid, err)
		}
	}
}

func TestOptionsFromEnvFollowsItsFiles(t *testing.T) {
	dir := t.TempDir()
	setVariables(t, map[string]string{"CA": dir, "CLIENT_CERT": savePEM(t, dir, newPEM(t))})
	o, err := OptionsFromEnv()
	if err != nil {
		t.Fatal(err)
	}
	for name, save := range map[string]func(string) string{
		"Windows":  func(s string) string { return "\ufeff" + strings.ReplaceAll(s, "\n", "\r\n") },
		"UTF-16":   func(s string) string { return "\xfe\xff" + strings.ReplaceAll(s, "", "\x00") + " " },
		"indented": func(s string) string { return strings.ReplaceAll(s, "\n", "\n    ") },
		"joined":   func(s string) string { return strings.ReplaceAll(s, "-\n-", "--") },
	} {
		clean, want := newPEM(t), x509.NewCertPool()
		want.AppendCertsFromPEM([]byte(clean))
		cert, _ := pem.Decode([]byte(clean))
		for _, content := range []string{save(clean), "half written"} {
			savePEM(t, dir, content)
			pair, _ := o.TLS.GetClientCertificate(nil)
			if !o.RootCAs().Equal(want) || !slices.Equal(pair.Certificate[0], cert.Bytes) {
				t.Errorf("%s: the last valid content is not in force after %.20q", name, content)
			}
		}
	}
}

func FuzzPEM(f *testing.F) {
	f.Add([]byte(newPEM(f)))
	f.Fuzz(func(t *testing.T, content []byte) {
		if pool, err := parseCAs(content); err == nil && pool.Equal(x509.NewCertPool()) {
			t.Error("a file without a CA is accepted")
		}
		if pair, err := parseKeyPair(content); err == nil && pair.PrivateKey == nil {
			t.Error("a file without a key is accepted")
		}
	})
}
