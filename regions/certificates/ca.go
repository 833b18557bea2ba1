package certificates

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// Certificate lifetimes. quorate runs no controller, so a replica's certificate must outlast a year without an apply.
const (
	CALifetime = 10 * 365 * 24 * time.Hour
	Lifetime   = 2 * 365 * 24 * time.Hour
	// RenewBefore is the validity that every run leaves. It covers a year, the quarter between Terraform's rollouts, and the 30 days in
	// which the status warns.
	RenewBefore = 500 * 24 * time.Hour
	// clockSkewAllowance backdates NotBefore for clusters whose clocks are behind.
	clockSkewAllowance = time.Hour
)

// CA issues the certificates of a deployment.
type CA struct {
	// chain is the CA certificate followed by its issuers; a user-provided chain may omit the root. If the key is lost, it is the
	// replicas' whole trust bundle.
	chain []*x509.Certificate
	key   crypto.Signer // nil if lost
}

// Pair is a PEM certificate and its private key. fmt does not print the key.
type Pair struct {
	Certificate []byte
	key         *[]byte
}

// Key returns the private key. Write it only to a Secret or a client's key file.
func (p Pair) Key() []byte { return *p.key }

// NewCA generates a self-signed CA for a deployment.
func NewCA(deployment string, now time.Time, random io.Reader) (*CA, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), random)
	if err != nil {
		return nil, fmt.Errorf("cannot generate the CA key: %w", err)
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "quorate CA of " + truncateCommonName(deployment)},
		NotBefore: now.Add(-clockSkewAllowance), NotAfter: now.Add(CALifetime),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	der, err := x509.CreateCertificate(random, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("cannot create the CA certificate: %w", err)
	}
	certificate, err := x509.ParseCertificate(der)
	return &CA{[]*x509.Certificate{certificate}, key}, err
}

// truncateCommonName keeps a common name within 64 characters (RFC 5280, appendix A.1).
func truncateCommonName(name string) string { return name[:min(len(name), 40)] }

// ReadCA parses a PEM CA certificate, optionally followed by its issuers, and its private key.
func ReadCA(certificate, key []byte) (*CA, error) {
	chain, err := regions.ParseCertificates(texts.Decode(certificate)) // only quorate reads the CA
	if err != nil {
		return nil, err
	}
	if len(chain) == 0 {
		return nil, errors.New("no certificate found")
	}
	parsed, err := parsePrivateKey(key)
	if err != nil {
		return nil, err
	}
	signer, ok := parsed.(crypto.Signer)
	if !ok {
		return nil, errors.New("the private key cannot be used for signing")
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok || !public.Equal(chain[0].PublicKey) {
		return nil, errors.New("the private key does not match the first certificate in the chain")
	}
	if !chain[0].IsCA || chain[0].KeyUsage != 0 && chain[0].KeyUsage&x509.KeyUsageCertSign == 0 {
		return nil, errors.New("the certificate is not a CA certificate")
	}
	return &CA{chain, signer}, nil
}

// Pair returns the CA's chain and key for storage.
func (a *CA) Pair() (Pair, error) {
	if a.IsKeyLost() {
		return Pair{Encode(a.chain), &[]byte{}}, nil
	}
	return encodePair(a.chain, a.key)
}

// Certificate returns the PEM to add to a trust bundle.
func (a *CA) Certificate() []byte {
	if a.IsKeyLost() {
		return Encode(a.chain)
	}
	return Encode(a.chain[:1])
}

// parsePrivateKey accepts PKCS #8, PKCS #1 and SEC 1. Its errors wrap no cause, which could quote the key.
func parsePrivateKey(data []byte) (any, error) {
	block, rest := pem.Decode(texts.Decode(data))
	for block != nil && !strings.HasSuffix(block.Type, "PRIVATE KEY") {
		block, rest = pem.Decode(rest) // openssl writes EC parameters before the key
	}
	if block == nil {
		return nil, errors.New("the private key is not PEM-encoded")
	}
	der := block.Bytes
	if key, err := x509.ParsePKCS8PrivateKey(der); err == nil {
		return key, nil
	}
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key, nil
	}
	return nil, errors.New("cannot parse the private key: it may be encrypted or of an unsupported type. Use an unencrypted key in PKCS " +
		"#8, PKCS #1 or EC format")
}

// Issue generates a key and signs a certificate for it.
func (a *CA) Issue(want Requirement, now time.Time, random io.Reader) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), random)
	if err != nil {
		return Pair{}, fmt.Errorf("cannot generate the private key for certificate %s: %w", want.File, err)
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: want.User},
		NotBefore: now.Add(-clockSkewAllowance), NotAfter: minTime(now.Add(Lifetime), a.chain[0].NotAfter),
		DNSNames: want.Names, IPAddresses: want.Addresses, ExtKeyUsage: want.extKeyUsages(),
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment, BasicConstraintsValid: true,
	}
	if want.Organization != "" {
		template.Subject.Organization = []string{want.Organization}
	}
	der, err := x509.CreateCertificate(random, template, a.chain[0], key.Public(), a.key)
	if err != nil {
		return Pair{}, fmt.Errorf("cannot issue certificate %s: %w", want.File, err)
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return Pair{}, fmt.Errorf("cannot issue certificate %s: %w", want.File, err)
	}
	return encodePair([]*x509.Certificate{certificate}, key)
}

func (w Requirement) extKeyUsages() []x509.ExtKeyUsage {
	var out []x509.ExtKeyUsage
	if w.Server {
		out = append(out, x509.ExtKeyUsageServerAuth)
	}
	if w.Client {
		out = append(out, x509.ExtKeyUsageClientAuth)
	}
	return out
}

func minTime(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func encodePair(chain []*x509.Certificate, key crypto.Signer) (Pair, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return Pair{}, fmt.Errorf("cannot encode a private key: %w", err)
	}
	encoded := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	return Pair{Encode(chain), &encoded}, nil
}

// Encode encodes certificates as PEM.
func Encode(chain []*x509.Certificate) []byte {
	var out bytes.Buffer
	for _, c := range chain {
		_ = pem.Encode(&out, &pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}) // writing to a buffer never fails
	}
	return out.Bytes()
}
