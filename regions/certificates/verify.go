package certificates

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

// ClusterFiles holds a cluster's trust bundle and certificate chains, as PEM.
type ClusterFiles struct {
	Trusted string
	Chains  map[string]string // by Requirement.File
}

// RenewalReason returns why a certificate must be reissued, or "".
func (h ClusterFiles) RenewalReason(want Requirement, now time.Time) string {
	leaf, why := h.checkCertificate(want, now)
	if strings.HasPrefix(why, IncompleteChain) {
		return untrustedIssuer // quorate issues the replacement itself, so there is no chain for the user to complete
	}
	if why != "" {
		return why
	}
	expiresWithCA := slices.ContainsFunc(parseOrEmpty(h.Trusted), func(ca *x509.Certificate) bool { // renewal would not help
		return ca.NotAfter.Equal(leaf.NotAfter) && leaf.CheckSignatureFrom(ca) == nil
	})
	if leaf.NotAfter.Sub(now) < RenewBefore && !expiresWithCA && !h.predatesCAKeyLoss(want.File) {
		return "expires on " + formatDate(leaf.NotAfter)
	}
	return ""
}

// issuerExpiry returns when a certificate's issuer expires, or the zero time if it is not trusted.
func (h ClusterFiles) issuerExpiry(leaf *x509.Certificate) time.Time {
	trusted, err := regions.ParseCertificates([]byte(h.Trusted))
	if err != nil {
		return time.Time{}
	}
	for _, ca := range trusted {
		if leaf.CheckSignatureFrom(ca) == nil {
			return ca.NotAfter
		}
	}
	return time.Time{}
}

// DescribeProblem returns why a certificate is not valid at a time for the given host names, or "".
func (h ClusterFiles) DescribeProblem(want Requirement, names []string, now time.Time) string {
	leaf, why := h.checkCertificate(want, now)
	if why != "" {
		return why
	}
	var missing []string
	for _, name := range names {
		if leaf.VerifyHostname(strings.TrimSuffix(name, ".")) != nil {
			missing = append(missing, strings.TrimSuffix(name, "."))
		}
	}
	if len(missing) > 0 {
		return "is not valid for " + summarizeNames(missing)
	}
	return ""
}

// checkCertificate returns the leaf certificate and why it does not meet the requirement, or "".
func (h ClusterFiles) checkCertificate(want Requirement, now time.Time) (*x509.Certificate, string) {
	chain, err := regions.ParseCertificates([]byte(h.Chains[want.File]))
	if err != nil {
		return nil, "cannot be parsed: " + err.Error()
	}
	if len(chain) == 0 {
		return nil, "is missing"
	}
	trusted, err := regions.ParseCertificates([]byte(h.Trusted))
	if err != nil {
		return nil, "cannot be verified, because the CA certificate cannot be parsed: " + err.Error()
	}
	leaf := chain[0]
	if leaf.Subject.CommonName != want.User {
		return nil, fmt.Sprintf("is issued to user %q, not %q", leaf.Subject.CommonName, want.User)
	}
	for _, name := range want.Names {
		if !slices.Contains(leaf.DNSNames, name) {
			return leaf, "is not valid for " + name
		}
	}
	for _, address := range want.Addresses {
		if leaf.VerifyHostname(address.String()) != nil {
			return leaf, "is not valid for " + address.String()
		}
	}
	for _, usage := range want.extKeyUsages() {
		if why := verifyChain(chain, trusted, usage, now); why != "" {
			return leaf, why
		}
	}
	return leaf, ""
}

// verifyChain returns why a chain is not valid for a usage, or "".
func verifyChain(chain, trusted []*x509.Certificate, usage x509.ExtKeyUsage, now time.Time) string {
	options := x509.VerifyOptions{
		Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage},
	}
	for _, c := range trusted {
		options.Roots.AddCert(c)
	}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(options)
	if err == nil {
		return ""
	}
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return explainUnknownCA(chain, trusted)
	case ok && invalid.Reason == x509.Expired:
		return describeValidityError(invalid.Cert, chain[0], now)
	case ok && invalid.Reason == x509.IncompatibleUsage && usage == x509.ExtKeyUsageServerAuth:
		return "is not valid for server authentication (extended key usage serverAuth is not permitted)"
	case ok && invalid.Reason == x509.IncompatibleUsage:
		return "is not valid for client authentication (extended key usage clientAuth is not permitted)"
	}
	return "fails verification: " + err.Error()
}

// IncompleteChain is the prefix of the problem reported if a certificate's issuer is neither in its chain nor trusted.
const IncompleteChain = "has no chain to a trusted CA"

const untrustedIssuer = "was issued by a CA that the replicas do not trust"

// explainUnknownCA names the certificate that a chain lacks, if any.
func explainUnknownCA(chain, trusted []*x509.Certificate) string {
	issuer, missing := regions.FindMissingIssuer(chain, trusted)
	if !missing {
		return untrustedIssuer
	}
	return IncompleteChain + ": the certificate of issuer " + issuer + " is missing. If the issuer is an intermediate CA, append its " +
		"certificate to the certificate file. If the issuer is a root CA, add it to the trusted CAs"
}

// describeValidityError describes a certificate in the leaf's chain that is expired or not yet valid.
func describeValidityError(c, leaf *x509.Certificate, now time.Time) string {
	switch {
	case now.Before(c.NotBefore):
		return "is not valid until " + c.NotBefore.UTC().Format(time.RFC3339)
	case !c.Equal(leaf):
		return "was issued by a CA that expired on " + formatDate(c.NotAfter)
	}
	return "expired on " + formatDate(c.NotAfter)
}

func formatDate(t time.Time) string { return t.UTC().Format(time.DateOnly) }

func summarizeNames(names []string) string {
	const shown = 3
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
