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

// testIssuer is a CA that, like cert-manager's, can issue certificates that outlive it.
type testIssuer struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// mustIssue issues a certificate that is valid for the given days. It is a CA if user is empty, and self-signed if by is nil.
func (by *testIssuer) mustIssue(t *testing.T, user string, days int) testIssuer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	assert.NilError(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: user}, NotBefore: fixedNow(), NotAfter: fixedNow().AddDate(0, 0, days), BasicConstraintsValid: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if user == "" {
		template.Subject.CommonName, template.IsCA, template.KeyUsage, template.ExtKeyUsage = time.Duration(days).String(), true,
			x509.KeyUsageCertSign, nil
	}
	if by == nil {
		by = &testIssuer{template, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, by.certificate, key.Public(), by.key)
	assert.NilError(t, err)
	certificate, err := x509.ParseCertificate(der)
	assert.NilError(t, err)
	return testIssuer{certificate, key}
}

func encodePEM(of ...testIssuer) string {
	out := ""
	for _, i := range of {
		out += string(certificates.Encode([]*x509.Certificate{i.certificate}))
	}
	return out
}

func TestChainExpiresWithItsCA(t *testing.T) {
	t.Parallel()
	short, long := (*testIssuer)(nil).mustIssue(t, "", 90), (*testIssuer)(nil).mustIssue(t, "", 3650)
	intermediate, shortIntermediate := long.mustIssue(t, "", 400), long.mustIssue(t, "", 30)
	leafOf := func(by testIssuer) testIssuer { return by.mustIssue(t, "node", 730) }
	for name, test := range map[string]struct {
		trusted, chain string
		days           int
		authority      bool
	}{
		"CA expires first":                 {encodePEM(short), encodePEM(leafOf(short)), 90, true},
		"leaf expires first":               {encodePEM(long), encodePEM(leafOf(long)), 730, false},
		"intermediate expires first":       {encodePEM(long), encodePEM(leafOf(intermediate), intermediate), 400, true},
		"intermediate is trusted directly": {encodePEM(shortIntermediate), encodePEM(leafOf(shortIntermediate)), 30, true},
		"trusted CAs are unknown":          {"", encodePEM(leafOf(short)), 730, false},
		"a trusted CA is not the issuer":   {encodePEM(short, long), encodePEM(leafOf(long)), 730, false},
	} {
		state := regions.ClusterState{
			Cluster: "use1", Certificates: &regions.CertificatesState{Trusted: test.trusted, Chains: map[string]string{"node": test.chain}},
		}
		got := certificates.EarliestExpiry([]regions.ClusterState{state})
		if !got.At.Equal(fixedNow().AddDate(0, 0, test.days).Truncate(time.Second)) || (got.CA != "") != test.authority ||
			got.Cluster != "use1" {
			t.Errorf("%s: %+v, want %d days", name, got, test.days)
		}
	}
	files := certificates.ClusterFiles{Trusted: encodePEM(short), Chains: map[string]string{"node": encodePEM(leafOf(short))}}
	want := certificates.Requirement{File: "node", User: "node", Server: true}
	assert.Equal(t, files.DescribeProblem(want, nil, fixedNow().AddDate(0, 0, 89)), "")
	assert.Assert(t, files.DescribeProblem(want, nil, fixedNow().AddDate(0, 0, 91)) != "")
}
