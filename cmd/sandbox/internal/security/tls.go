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

// NodeTLSConfig returns a node's server configuration, or the error that CockroachDB would report at startup.
func (f MountedFiles) NodeTLSConfig() (*tls.Config, error) {
	pair, caPool, err := f.loadKeyPairAndCAs("node")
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
		Certificates: []tls.Certificate{pair}, ClientCAs: caPool, ClientAuth: tls.RequireAndVerifyClientCert,
		MinVersion: tls.VersionTLS12,
	}, nil
}

// ClientTLSConfig returns the configuration with which a client connects as user.
func (f MountedFiles) ClientTLSConfig(user string) (*tls.Config, error) {
	pair, caPool, err := f.loadKeyPairAndCAs("client." + user)
	if err != nil {
		return nil, fmt.Errorf("problem with client cert for user %s: %w", user, err)
	}
	if pair.Leaf.Subject.CommonName != user {
		return nil, fmt.Errorf("problem with client cert for user %s: it is for user %q", user, pair.Leaf.Subject.CommonName)
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: caPool, MinVersion: tls.VersionTLS12}, nil
}

func (f MountedFiles) loadKeyPairAndCAs(name string) (tls.Certificate, *x509.CertPool, error) {
	caPool := x509.NewCertPool()
	if !caPool.AppendCertsFromPEM(f.data["ca.crt"]) {
		return tls.Certificate{}, nil, errors.New("ca.crt: not found")
	}
	if len(f.data[name+".crt"]) == 0 || len(f.data[name+".key"]) == 0 {
		return tls.Certificate{}, nil, errors.New("not found")
	}
	// As in checkFilePermissions (pkg/security/certificate_loader.go), only the owner may access a key. A root-owned key may also be
	// readable by the process's primary group.
	maxMode := int32(0o700)
	if f.fileGID == f.processGID {
		maxMode = 0o740
	}
	if !f.skipPermissionCheck && f.mode&^maxMode != 0 {
		return tls.Certificate{}, nil, fmt.Errorf("key file %s.key has permissions %#o, exceeds %#o", name, f.mode, maxMode)
	}
	pair, err := tls.X509KeyPair(f.data[name+".crt"], f.data[name+".key"])
	return pair, caPool, err
}

// VerifyPeerNode returns an error unless the peer's node certificate is signed by a CA that this node trusts.
func (f MountedFiles) VerifyPeerNode(peer MountedFiles) error {
	_, caPool, err := f.loadKeyPairAndCAs("node")
	if err != nil {
		return err
	}
	pair, _, err := peer.loadKeyPairAndCAs("node")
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
		Roots: caPool, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return err
}

// handshakeTimeout is ample for an in-process connection.
const handshakeTimeout = 5 * time.Second

// Handshake performs an in-memory TLS handshake with host as the server name, and returns the errors of both sides.
func Handshake(client, server *tls.Config, host string) error {
	clientEnd, serverEnd := net.Pipe()
	defer func() { _, _ = clientEnd.Close(), serverEnd.Close() }()
	deadline := time.Now().Add(handshakeTimeout)
	if err := errors.Join(clientEnd.SetDeadline(deadline), serverEnd.SetDeadline(deadline)); err != nil {
		return err
	}
	serverErr := make(chan error, 1)
	go func() {
		conn := tls.Server(serverEnd, server)
		err := conn.Handshake()
		if err == nil {
			_, err = conn.Write([]byte{1}) // In TLS 1.3, the client learns that its certificate was accepted only by reading.
		}
		_ = serverEnd.Close()
		serverErr <- err
	}()
	clientConfig := client.Clone()
	clientConfig.ServerName = host
	conn := tls.Client(clientEnd, clientConfig)
	err := conn.Handshake()
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	_ = clientEnd.Close()
	return errors.Join(err, <-serverErr)
}
