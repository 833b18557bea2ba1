package kube

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"net/url"
	"testing"

	"gotest.tools/v3/assert"
)

func TestTLSErrorNamesMissingIntermediateCA(t *testing.T) {
	leaf := &x509.Certificate{RawSubject: []byte("server"), RawIssuer: []byte("issuing"), Issuer: pkix.Name{CommonName: "Issuing"}}
	cause := &url.Error{Op: "Get", Err: &tls.CertificateVerificationError{
		UnverifiedCertificates: []*x509.Certificate{leaf}, Err: x509.UnknownAuthorityError{Cert: leaf},
	}}
	err := (&connection{name: "use1"}).classifyError(t.Context(), "list pods", cause)
	assert.Assert(t, errors.As(err, new(*Unreachable)))
	assert.ErrorIs(t, err, cause)
	assert.ErrorContains(t, err, `"CN=Issuing"`)
}
