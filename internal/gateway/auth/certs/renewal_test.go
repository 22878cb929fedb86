package certs

import (
	"crypto/x509"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs/certstest"
)

func openHTTP(t *testing.T, chain certList) *Keyring {
	path := certstest.Write(t, filepath.Join(t.TempDir(), "http.pem"), chain...)
	k := open(Files{HTTP: Pair{path, path}})
	k.config.Hosts = func() []string { return []string{"localhost", "store.example.com"} }
	return k
}

// mustTake replaces the HTTP certificate, and checks that the new one is in force.
func (k *Keyring) mustTake(t *testing.T, chain ...*certstest.Cert) {
	t.Helper()
	certstest.Write(t, k.config.HTTP.Cert, chain...)
	k.settle()
	k.settle()
	if !chain[0].Equal(k.httpCertificate().Leaf) {
		t.Errorf("the renewal is refused: %s", k.warnings())
	}
}

func TestRenewalThatSomeClientsAcceptIsTaken(t *testing.T) {
	root, other := certstest.Root("root"), certstest.Root("other")
	first, second, foreign := root.CA("first"), root.CA("second"), other.CA("foreign")
	below, rekeyed := first.CA("below"), root.CA("first")
	cross, expiredCross := other.Reissue(root), other.Reissue(root, certstest.Days(-9, -1))
	named := func(names ...string) certList {
		return certList{first.Node(func(c *x509.Certificate) { c.DNSNames = names }), first}
	}
	usual, both := named("localhost"), named("localhost", "store.example.com")
	for name, c := range map[string]struct {
		former, next certList
		warning      string
	}{
		"another intermediate":   {usual, certList{second.Node(), second}, ""},
		"a reordered chain":      {usual, certList{below.Node(), root, first, below}, ""},
		"a cross-certificate":    {usual, certList{first.Node(), first, cross}, ""},
		"two paths":              {usual, certList{second.Node(), other.Reissue(second), second}, ""},
		"of the root, and extra": {usual, certList{root.Node(), first, foreign}, ""},
		"never with a chain":     {certList{first.Node()}, certList{first.Node()}, ""},
		"a wildcard":             {both, named("localhost", "*.example.com"), ""},
		"without a foreign name": {named("localhost", "old.example.com"), usual, ""},

		"a lost name":             {both, usual, "no longer valid for store.example.com"},
		"a lost wildcard":         {named("localhost", "*.example.com"), usual, "store.example.com"},
		"a stale chain":           {usual, certList{second.Node(), first}, "its issuer, CN=second"},
		"a stale chain, one name": {usual, certList{rekeyed.Node(), first}, "its issuer, CN=first"},
		"a new CA and no chain":   {usual, certList{second.Node()}, "leads to the CA CN=second"},
		"half of a chain":         {usual, certList{below.Node(), below}, "no longer to CN=root"},
		"another root":            {usual, certList{foreign.Node(), foreign}, "the CA CN=other"},
		"a stale copy of the root": {
			usual, certList{first.Node(), first, root.Reissue(root, certstest.Days(-9, -1))}, "expired at"},
		"a dropped cross-certificate": {
			certList{first.Node(), first, cross}, usual, "no longer to CN=other"},
		"an expired cross-certificate": {
			usual, certList{first.Node(), first, expiredCross}, "expired at"},
	} {
		t.Run(name, func(t *testing.T) {
			k, kind := openHTTP(t, c.former), warning.CertificateSuspect
			if c.warning == "" {
				kind = ""
			}
			next := slices.Clone(c.next)
			for range 2 { // a second renewal with the same fault must not clear the warning
				k.mustTake(t, next...)
				k.expect(t, kind, c.warning)
				next[0] = reissueLeaf(next[0], root, first, second, foreign, below, rekeyed)
			}
			if c.warning != "" {
				advised := strings.Contains(k.warnings(), "restart the node")
				if after := openHTTP(t, next).warnings(); advised != (after == "") {
					t.Errorf("the warning is %q, and after a restart %q", k.warnings(), after)
				}
				k.mustTake(t, c.former...)
				k.expect(t, "", "")
			}
		})
	}
}

// The former certificate stays in force, and a restart would load the expired one.
func TestSuspectCertificateAdvisesNoRestartWithAnUnusableFile(t *testing.T) {
	root, other := certstest.Root("root"), certstest.Root("other")
	k := openHTTP(t, certList{root.Node()})
	k.mustTake(t, other.Node())
	k.expect(t, warning.CertificateSuspect, "restart the node")
	certstest.Write(t, k.config.HTTP.Cert, other.Node(certstest.Days(-9, -1)))
	k.settle()
	if all := k.warnings(); !strings.Contains(all, "may refuse it") ||
		strings.Contains(all, "restart the node") {
		t.Errorf("the warnings are %q", all)
	}
}

// reissueLeaf returns a new certificate with the names and the issuer of leaf.
func reissueLeaf(leaf *certstest.Cert, issuers ...*certstest.Cert) *certstest.Cert {
	for _, ca := range issuers {
		if hasIssued(ca.Certificate, leaf.Certificate) {
			return ca.Node(func(c *x509.Certificate) { c.DNSNames = leaf.DNSNames })
		}
	}
	panic("the issuer is not in the list")
}

func TestRenewalWithoutItsChainGetsTheFormerChain(t *testing.T) {
	root := certstest.Root("root")
	middle := root.CA("middle")
	k := openHTTP(t, certList{middle.Node(), middle})
	k.mustTake(t, middle.Node())
	k.expect(t, warning.CertificateNotReplaced, "add the chain")
	for _, ca := range (certList{root, middle}) {
		client := clientOf(certstest.Write(t, filepath.Join(t.TempDir(), "ca.pem"), ca), "")
		if err := handshake(client, k.HTTPServer()); err != nil {
			t.Errorf("a client that trusts %s: %v", ca.Subject, err)
		}
	}
	k.mustTake(t, middle.Node(), middle)
	k.expect(t, "", "")
}

func TestStaleChainAtTheStart(t *testing.T) {
	root := certstest.Root("root")
	first, second := root.CA("first"), root.CA("second")
	openHTTP(t, certList{second.Node(), first}).expect(t, warning.CertificateSuspect, "CN=second")
	openHTTP(t, certList{root.Node(), first}).expect(t, "", "")
	openHTTP(t, certList{second.Node()}).expect(t, "", "")
}

func TestClientCAExpiry(t *testing.T) {
	days := certstest.Days
	root := certstest.Root("root", days(-2000, 3000))
	ending, expired := root.CA("ending", days(-1000, 2)), root.CA("expired", days(-1000, -1))
	for name, c := range map[string]struct {
		file certList
		days int
		kind warning.Kind
		text string
	}{
		"beside its root":  {certList{ending, root}, 2, warning.CertificateExpiring, "=ending"},
		"of two teams":     {certList{root.CA("b"), ending}, 2, warning.CertificateExpiring, "=ending"},
		"expired, by root": {certList{expired, root}, 3000, warning.CertificateExpiring, "=expired"},
		"expired, alone":   {certList{expired}, -1, warning.CertificateUnusable, "expired at"},

		"extended":              {file: certList{ending, root.Reissue(ending), root}, days: 365},
		"left after a rotation": {file: certList{expired, root.CA("next"), root}, days: 365},
	} {
		t.Run(name, func(t *testing.T) {
			ca := newTestCA(t)
			k := open(Files{Dir: ca.dir, ClientCA: certstest.Write(t, ca.path("clients"), c.file...)})
			k.expect(t, c.kind, c.text)
			if got := k.ClientCAExpiry(); got.Sub(time.Now().AddDate(0, 0, c.days)).Abs() > 2*time.Hour {
				t.Errorf("the expiry is %v, not in %d days", got, c.days)
			}
			for use, expiry := range k.Expiry() {
				if time.Until(expiry) < 89*day {
					t.Errorf("the use %s, on which an alert fires, expires at %v", use, expiry)
				}
			}
		})
	}
}
