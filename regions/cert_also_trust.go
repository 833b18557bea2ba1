package regions

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/texts"
)

// CheckAlsoTrust returns warnings about certificates in tls.alsoTrust that cannot verify anything at the given time. The problems
// have a path but no line. The validity period is not checked if now is the zero time.
func CheckAlsoTrust(t *Topology, now time.Time) Problems {
	trusted, _ := ParseCertificates([]byte(t.Spec.TLS.AlsoTrust)) // Parse reports invalid PEM
	var out Problems
	for i, c := range trusted {
		warn := func(code, problem, hint string) {
			out = append(out, Problem{
				Severity: SeverityWarning, Code: code, Path: "spec.tls.alsoTrust", Hint: hint,
				Message: fmt.Sprintf("certificate %d of tls.alsoTrust (%s) %s", i+1, texts.SafeValue(c.Subject.String()), problem),
			})
		}
		if !canSignCertificates(c) {
			warn(CodeTrustedNotCA, "is not a CA certificate, so it cannot verify other certificates",
				"replace it with the certificate of the CA, such as ca.crt instead of tls.crt")
		}
		switch {
		case now.IsZero():
		case now.After(c.NotAfter):
			warn(CodeTrustedExpired, "expired at "+c.NotAfter.UTC().Format(time.RFC3339),
				"replace it with the CA's current certificate, or remove it")
		case now.Before(c.NotBefore):
			warn(CodeTrustedNotYetValid, "is not valid until "+c.NotBefore.UTC().Format(time.RFC3339),
				"wait until then before you switch tls.issuer to this CA. If that time has already passed, check this machine's clock")
		}
	}
	return out
}

// canSignCertificates applies RFC 5280, sections 4.2.1.3 and 4.2.1.9. Certificates before version 3 have no extensions, and count
// as CAs if they are self-issued.
func canSignCertificates(c *x509.Certificate) bool {
	if c.Version < 3 {
		return bytes.Equal(c.RawIssuer, c.RawSubject)
	}
	return c.IsCA && (c.KeyUsage == 0 || c.KeyUsage&x509.KeyUsageCertSign != 0)
}

// Codes of the warnings about tls.alsoTrust.
const (
	CodeTrustedNotCA       = "trusted-certificate-not-ca"
	CodeTrustedExpired     = "trusted-certificate-expired"
	CodeTrustedNotYetValid = "trusted-certificate-not-yet-valid"
)
