package regions

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func TestCheckAlsoTrust(t *testing.T) {
	now := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	public, key, err := ed25519.GenerateKey(rand.Reader)
	assert.NilError(t, err)
	certificate := func(isCA bool, usage x509.KeyUsage, fromDay, toDay int) string {
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: "test"}, IsCA: isCA, BasicConstraintsValid: true, KeyUsage: usage,
			NotBefore: now.AddDate(0, 0, fromDay), NotAfter: now.AddDate(0, 0, toDay),
		}
		der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
		assert.NilError(t, err)
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	ca := certificate(true, x509.KeyUsageCertSign, -1, 1)
	for name, test := range map[string]struct {
		bundle string
		codes  []string
	}{
		"unset":                 {"", nil},
		"valid CA":              {ca, nil},
		"CA without key usage":  {certificate(true, 0, -1, 1), nil},
		"valid for this second": {certificate(true, 0, 0, 0), nil},
		"node certificate":      {certificate(false, 0, -1, 1), []string{CodeTrustedNotCA}},
		"CA that may not sign":  {certificate(true, x509.KeyUsageDigitalSignature, -1, 1), []string{CodeTrustedNotCA}},
		"expired":               {certificate(true, 0, -2, -1), []string{CodeTrustedExpired}},
		"not yet valid":         {certificate(true, 0, 1, 2), []string{CodeTrustedNotYetValid}},
		"second of a bundle":    {ca + certificate(false, 0, -2, -1), []string{CodeTrustedNotCA, CodeTrustedExpired}},
	} {
		t.Run(name, func(t *testing.T) {
			var codes []string
			for _, p := range CheckAlsoTrust(&Topology{Spec: Spec{TLS: TLS{AlsoTrust: test.bundle}}}, now) {
				assert.Equal(t, p.Severity, SeverityWarning)
				assert.Equal(t, p.Path, "spec.tls.alsoTrust")
				codes = append(codes, p.Code)
			}
			assert.DeepEqual(t, codes, test.codes)
		})
	}
}
