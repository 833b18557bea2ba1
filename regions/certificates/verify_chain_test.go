package certificates_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions/certificates"
)

type signedCertificate struct {
	certificate *x509.Certificate
	key         ed25519.PrivateKey
}

// mustSignCertificate creates a certificate, which is self-signed if parent is nil.
func mustSignCertificate(t *testing.T, name string, parent *signedCertificate) *signedCertificate {
	t.Helper()
	public, key, err := ed25519.GenerateKey(rand.Reader)
	assert.NilError(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IsCA: name != "node", BasicConstraintsValid: true,
		NotBefore: fixedNow().AddDate(0, 0, -1), NotAfter: fixedNow().AddDate(1, 0, 0),
	}
	if parent == nil {
		parent = &signedCertificate{template, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent.certificate, public, parent.key)
	assert.NilError(t, err)
	certificate, err := x509.ParseCertificate(der)
	assert.NilError(t, err)
	return &signedCertificate{certificate, key}
}

func TestMissingIntermediate(t *testing.T) {
	root := mustSignCertificate(t, "Root", nil)
	policy := mustSignCertificate(t, "Policy", root)
	issuing := mustSignCertificate(t, "Issuing", policy)
	node := mustSignCertificate(t, "node", issuing)
	file := func(all ...*signedCertificate) (text string) {
		for _, s := range all {
			text += string(certificates.Encode([]*x509.Certificate{s.certificate}))
		}
		return text
	}
	for name, test := range map[string]struct {
		chain, trusted string
		valid          bool
		missing        string
	}{
		"complete":                {chain: file(node, issuing, policy), trusted: file(root), valid: true},
		"intermediate is trusted": {chain: file(node), trusted: file(issuing), valid: true},
		"leaf only":               {chain: file(node), trusted: file(root), missing: "Issuing"},
		"leaf and root":           {chain: file(node, root), trusted: file(root), missing: "Issuing"},
		"second intermediate":     {chain: file(node, issuing), trusted: file(root), missing: "Policy"},
		"unordered":               {chain: file(node, root, issuing), trusted: file(root), missing: "Policy"},
		"untrusted root":          {chain: file(node, issuing, policy, root), trusted: file(mustSignCertificate(t, "Other", nil))},
		"same name, other key":    {chain: file(node, issuing, policy), trusted: file(mustSignCertificate(t, "Root", nil))},
	} {
		t.Run(name, func(t *testing.T) {
			held := certificates.ClusterFiles{Trusted: test.trusted, Chains: map[string]string{"node": test.chain}}
			why := held.DescribeProblem(certificates.Requirement{File: "node", User: "node", Server: true}, nil, fixedNow())
			assert.Equal(t, why == "", test.valid, why)
			assert.Equal(t, strings.HasPrefix(why, certificates.IncompleteChain), test.missing != "", why)
			assert.Assert(t, test.missing == "" || strings.Contains(why, `"CN=`+test.missing+`"`), why)
		})
	}
}
