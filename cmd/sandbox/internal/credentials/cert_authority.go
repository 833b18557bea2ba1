// Package credentials creates the certificates, keys and kubeconfigs of a sandbox cluster. Each cluster has one CA, which issues the
// certificates listed in https://kubernetes.io/docs/setup/best-practices/certificates/. Start with [Ensure].
package credentials

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// certificateValidity exceeds the lifetime of any sandbox.
const certificateValidity = 10 * 365 * 24 * time.Hour

// certificateAuthority signs the certificates of one cluster.
type certificateAuthority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
	now         time.Time
}

// Subject describes the identity and the subject alternative names of one certificate.
type Subject struct {
	File        string // base name of <File>.crt and <File>.key
	User        string
	Group       string // a Kubernetes group, such as system:masters
	DNSNames    []string
	IPAddresses []netip.Addr // if set, the certificate is for a server instead of a client
}

// newCertificateAuthority generates a CA and writes it to dir.
func newCertificateAuthority(dir, name string, now time.Time) (*certificateAuthority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate the CA key: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(certificateValidity),
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature, BasicConstraintsValid: true, IsCA: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, fmt.Errorf("create the CA certificate: %w", err)
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("parse the CA certificate: %w", err)
	}
	return &certificateAuthority{certificate, key, now}, writeKeyPair(dir, "ca", der, key)
}

// issueCertificate writes a new certificate and its key to dir.
func (a *certificateAuthority) issueCertificate(dir string, subject Subject) error {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil {
		return fmt.Errorf("generate a serial number for certificate %s: %w", subject.File, err)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return fmt.Errorf("generate key %s: %w", subject.File, err)
	}
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: subject.User}, DNSNames: subject.DNSNames,
		NotBefore: a.now.Add(-time.Hour), NotAfter: a.now.Add(certificateValidity), KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if subject.Group != "" {
		template.Subject.Organization = []string{subject.Group}
	}
	if len(subject.IPAddresses) > 0 {
		template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	}
	for _, address := range subject.IPAddresses {
		template.IPAddresses = append(template.IPAddresses, net.IP(address.AsSlice()))
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, &key.PublicKey, a.key)
	if err != nil {
		return fmt.Errorf("sign the certificate %s: %w", subject.File, err)
	}
	return writeKeyPair(dir, subject.File, der, key)
}

// writeKeyPair writes a certificate and its key, readable only by their owner.
func writeKeyPair(dir, name string, der []byte, key *ecdsa.PrivateKey) error {
	encoded, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return fmt.Errorf("encode the key %s: %w", name, err)
	}
	return errors.Join(
		writePEM(filepath.Join(dir, name+".crt"), "CERTIFICATE", der),
		writePEM(filepath.Join(dir, name+".key"), "EC PRIVATE KEY", encoded),
	)
}

func writePEM(path, kind string, data []byte) error {
	return state.WriteFileAtomic(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: data}))
}

// writeServiceAccountKeys generates the key pair that signs and verifies ServiceAccount tokens.
func writeServiceAccountKeys(dir string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return fmt.Errorf("generate the service account signing key: %w", err)
	}
	private, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return fmt.Errorf("encode the service account signing key: %w", err)
	}
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		return fmt.Errorf("encode the service account public key: %w", err)
	}
	return errors.Join(
		writePEM(filepath.Join(dir, "service-accounts.key"), "EC PRIVATE KEY", private),
		writePEM(filepath.Join(dir, "service-accounts.pub"), "PUBLIC KEY", public),
	)
}

// Ensure creates a cluster's credentials in dir unless it exists. The directory is renamed into place, so a crash leaves either all files
// or none.
func Ensure(dir, name string, subjects []Subject, now time.Time) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	temp := dir + ".making"
	if err := os.RemoveAll(temp); err != nil {
		return fmt.Errorf("remove incomplete credentials: %w", err)
	}
	signer, err := newCertificateAuthority(temp, name, now)
	if err != nil {
		return err
	}
	for _, subject := range subjects {
		if err := signer.issueCertificate(temp, subject); err != nil {
			return err
		}
	}
	if err := writeServiceAccountKeys(temp); err != nil {
		return err
	}
	if err := os.Rename(temp, dir); err != nil {
		return fmt.Errorf("move the credentials into place: %w", err)
	}
	return nil
}
