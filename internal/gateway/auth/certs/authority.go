// Package certs creates a cluster's certificate authority (CA), and provides a node's TLS
// configurations. A node either signs its own certificate with the CA's key, or loads certificates
// from files. The configurations follow changes of all these files while the node runs.
package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"time"
)

// The files of a certificate directory.
const (
	CAFile     = "ca.pem"
	CAKeyFile  = "ca.key"
	TokensFile = "tokens"
)

const (
	day = 24 * time.Hour

	caYears = 20

	// A certificate's validity starts maxClockSkew before it is signed, and a node renews its own
	// certificate long before it expires. So a machine whose clock is wrong by up to maxClockSkew
	// still accepts the certificate.
	maxClockSkew = 7 * day
	renewAfter   = 30 * day
	nodeLifetime = 90 * day
)

// NewCA returns the certificate and the private key of a new CA, both in PEM.
func NewCA(now time.Time) (certPEM, keyPEM []byte, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{
		// The name is random, because some TLS libraries find an issuer by its name alone, and two CAs
		// are in use during a rotation.
		Subject:   pkix.Name{CommonName: "drystone CA " + rand.Text()[:8]},
		NotBefore: now.Add(-maxClockSkew), NotAfter: now.AddDate(caYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, nil, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), nil
}

// issue signs a node's certificate for a list of host names and IP addresses. Its key is new, and
// exists only in memory.
func issue(ca *tls.Certificate, node uint64, hosts []string, now time.Time) (
	*tls.Certificate, error,
) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: fmt.Sprintf("drystone node %d", node)},
		NotBefore: now.Add(-maxClockSkew), NotAfter: now.Add(nodeLifetime),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.Leaf, key.Public(), ca.PrivateKey)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	chain := [][]byte{der}
	// A CA that is not self-signed is an intermediate CA. Clients may lack it, so include it.
	if ca.Leaf.CheckSignatureFrom(ca.Leaf) != nil {
		chain = append(chain, ca.Leaf.Raw)
	}
	return &tls.Certificate{Certificate: chain, PrivateKey: key, Leaf: leaf}, nil
}

// needsRenewal reports whether a certificate that the function issue has signed is older than
// renewAfter, or appears to be signed over an hour in the future because the clock was set back.
func needsRenewal(leaf *x509.Certificate, now time.Time) bool {
	age := now.Sub(leaf.NotBefore.Add(maxClockSkew))
	return age > renewAfter || age < -time.Hour
}
