package certificates_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// issuer is a CA that, like cert-manager's, can issue certificates that outlive it.
type issuer struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// issues issues a certificate that is valid for the given days. It is a CA if user is empty, and self-signed if by is nil.
func (by *issuer) issues(t *testing.T, user string, days int) issuer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NilError(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: user}, NotBefore: now(), NotAfter: now().AddDate(0, 0, days), BasicConstraintsValid: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if user == "" {
		template.Subject.CommonName, template.IsCA, template.KeyUsage, template.ExtKeyUsage = time.Duration(days).String(), true,
			x509.KeyUsageCertSign, nil
	}
	if by == nil {
		by = &issuer{template, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, by.certificate, key.Public(), by.key)
	assert.NilError(t, err)
	certificate, err := x509.ParseCertificate(der)
	assert.NilError(t, err)
	return issuer{certificate, key}
}

func encoded(of ...issuer) string {
	out := ""
	for _, i := range of {
		out += string(certificates.Encode([]*x509.Certificate{i.certificate}))
	}
	return out
}

func TestEndOfAChain(t *testing.T) {
	t.Parallel()
	short, long := (*issuer)(nil).issues(t, "", 90), (*issuer)(nil).issues(t, "", 3650)
	between, weak := long.issues(t, "", 400), long.issues(t, "", 30)
	of := func(by issuer) issuer { return by.issues(t, "node", 730) }
	for name, test := range map[string]struct {
		trusted, chain string
		days           int
		authority      bool
	}{
		"CA expires first":                 {encoded(short), encoded(of(short)), 90, true},
		"leaf expires first":               {encoded(long), encoded(of(long)), 730, false},
		"intermediate expires first":       {encoded(long), encoded(of(between), between), 400, true},
		"intermediate is trusted directly": {encoded(weak), encoded(of(weak)), 30, true},
		"trusted CAs are unknown":          {"", encoded(of(short)), 730, false},
		"a trusted CA is not the issuer":   {encoded(short, long), encoded(of(long)), 730, false},
	} {
		state := regions.ClusterState{
			Cluster: "use1", Certificates: &regions.CertificatesState{Trusted: test.trusted, Chains: map[string]string{"node": test.chain}},
		}
		got := certificates.FirstEnd([]regions.ClusterState{state})
		if !got.At.Equal(now().AddDate(0, 0, test.days).Truncate(time.Second)) || (got.Authority != "") != test.authority ||
			got.Cluster != "use1" {
			t.Errorf("%s: %+v, want %d days", name, got, test.days)
		}
	}
	files := certificates.Held{Trusted: encoded(short), Chains: map[string]string{"node": encoded(of(short))}}
	want := certificates.Wanted{File: "node", User: "node", Server: true}
	assert.Equal(t, files.Problem(want, nil, now().AddDate(0, 0, 89)), "")
	assert.Assert(t, files.Problem(want, nil, now().AddDate(0, 0, 91)) != "")
}
