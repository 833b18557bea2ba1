package security

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

// Node returns a node's server configuration, or the error that CockroachDB would report at startup.
func (f Files) Node() (*tls.Config, error) {
	pair, authorities, err := f.pair("node")
	if err != nil {
		return nil, fmt.Errorf("problem with node certificate: %w", err)
	}
	leaf := pair.Leaf
	for usage, what := range map[x509.ExtKeyUsage]string{x509.ExtKeyUsageServerAuth: "server", x509.ExtKeyUsageClientAuth: "client"} {
		if !slices.Contains(leaf.ExtKeyUsage, usage) {
			return nil, fmt.Errorf("problem with node certificate: it may not be used for %s authentication", what)
		}
	}
	if leaf.Subject.CommonName != "node" && !slices.Contains(leaf.DNSNames, "node") {
		return nil, fmt.Errorf("problem with node certificate: it is for user %q, expected \"node\"", leaf.Subject.CommonName)
	}
	return &tls.Config{
		Certificates: []tls.Certificate{pair}, ClientCAs: authorities, ClientAuth: tls.RequireAndVerifyClientCert,
		MinVersion: tls.VersionTLS12,
	}, nil
}

// Client returns the configuration with which a client connects as user.
func (f Files) Client(user string) (*tls.Config, error) {
	pair, authorities, err := f.pair("client." + user)
	if err != nil {
		return nil, fmt.Errorf("problem with client cert for user %s: %w", user, err)
	}
	if pair.Leaf.Subject.CommonName != user {
		return nil, fmt.Errorf("problem with client cert for user %s: it is for user %q", user, pair.Leaf.Subject.CommonName)
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: authorities, MinVersion: tls.VersionTLS12}, nil
}

func (f Files) pair(name string) (tls.Certificate, *x509.CertPool, error) {
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(f.data["ca.crt"]) {
		return tls.Certificate{}, nil, errors.New("ca.crt: not found")
	}
	if len(f.data[name+".crt"]) == 0 || len(f.data[name+".key"]) == 0 {
		return tls.Certificate{}, nil, errors.New("not found")
	}
	// As in checkFilePermissions (pkg/security/certificate_loader.go), only the owner may access a key. A root-owned key may also be
	// readable by the process's primary group.
	most := int32(0o700)
	if f.group == f.process {
		most = 0o740
	}
	if !f.trusting && f.mode&^most != 0 {
		return tls.Certificate{}, nil, fmt.Errorf("key file %s.key has permissions %#o, exceeds %#o", name, f.mode, most)
	}
	pair, err := tls.X509KeyPair(f.data[name+".crt"], f.data[name+".key"])
	return pair, authorities, err
}

// Accepts returns an error unless the peer's node certificate is signed by a CA that this node trusts.
func (f Files) Accepts(other Files) error {
	_, authorities, err := f.pair("node")
	if err != nil {
		return err
	}
	pair, _, err := other.pair("node")
	if err != nil {
		return err
	}
	intermediates := x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			intermediates.AddCert(c)
		}
	}
	_, err = pair.Leaf.Verify(x509.VerifyOptions{
		Roots: authorities, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return err
}

// handshakeTime is ample for an in-process connection.
const handshakeTime = 5 * time.Second

// Meet performs an in-memory TLS handshake with host as the server name, and returns the errors of both sides.
func Meet(client, server *tls.Config, host string) error {
	near, far := net.Pipe()
	defer func() { _, _ = near.Close(), far.Close() }()
	deadline := time.Now().Add(handshakeTime)
	if err := errors.Join(near.SetDeadline(deadline), far.SetDeadline(deadline)); err != nil {
		return err
	}
	answered := make(chan error, 1)
	go func() {
		conn := tls.Server(far, server)
		err := conn.Handshake()
		if err == nil {
			_, err = conn.Write([]byte{1}) // In TLS 1.3, the client learns that its certificate was accepted only by reading.
		}
		_ = far.Close()
		answered <- err
	}()
	named := client.Clone()
	named.ServerName = host
	conn := tls.Client(near, named)
	err := conn.Handshake()
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	_ = near.Close()
	return errors.Join(err, <-answered)
}
