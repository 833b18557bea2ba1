package kube

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"

	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// Endpoint is how pods of other clusters reach an API server, and how they verify it. It contains no secret.
type Endpoint struct {
	Server        string // an https URL
	TLSServerName string // the name in the certificate, if that is not the URL's host
	CA            []byte // PEM; never empty
}

// digest identifies the endpoint: "sha256:" and 16 hexadecimal digits.
func (e Endpoint) digest() string {
	const bytesShown = 8
	encoded, _ := json.Marshal(e) // strings and bytes always marshal
	sum := sha256.Sum256(encoded)
	return "sha256:" + hex.EncodeToString(sum[:bytesShown])
}

// entry returns the kubeconfig's entry for this cluster's API server.
func (e Endpoint) entry() *clientcmdapi.Cluster {
	return &clientcmdapi.Cluster{Server: e.Server, TLSServerName: e.TLSServerName, CertificateAuthorityData: e.CA}
}

// endpointIn returns what an entry of the kubeconfig says.
func endpointIn(entry *clientcmdapi.Cluster) Endpoint {
	return Endpoint{Server: entry.Server, TLSServerName: entry.TLSServerName, CA: entry.CertificateAuthorityData}
}

// Endpoint returns how others reach this cluster's API server: at server or, if that is empty, at the kubeconfig's own
// address. They verify it by the kubeconfig's certificate authority, which is read from its file if it is not inline. A
// token is sent to the server, so a pod must be able to verify it: http, insecure-skip-tls-verify and a server without a
// certificate authority are refused (the name server's image has no authority of its own). A proxy-url is only for the
// operator, so server must then be given.
func (c *connection) Endpoint(server string) (Endpoint, error) {
	endpoint, err := endpointOf(c.entry, server)
	if err != nil {
		return Endpoint{}, fmt.Errorf("cluster %s: pods in other clusters cannot connect to this cluster's API server: %w", c.name, err)
	}
	return endpoint, nil
}

func endpointOf(entry *clientcmdapi.Cluster, server string) (Endpoint, error) {
	if server == "" && entry.ProxyURL != "" {
		return Endpoint{}, errors.New("the kubeconfig entry uses a proxy (proxy-url), which is not available to pods. Set the cluster's " +
			"\"apiServer\" in the topology to a URL that pods can reach")
	}
	if server == "" {
		server = entry.Server
	}
	if location, err := url.Parse(server); err != nil || location.Scheme != "https" || location.Host == "" {
		return Endpoint{}, fmt.Errorf("%q is not an https URL, and tokens are only sent over https. Use an https URL in the kubeconfig, "+
			"or in the cluster's \"apiServer\" in the topology", server)
	}
	if entry.InsecureSkipTLSVerify {
		return Endpoint{}, errors.New("the kubeconfig entry sets insecure-skip-tls-verify, and tokens are only sent to verified " +
			"servers. Replace that setting with certificate-authority-data")
	}
	authority := entry.CertificateAuthorityData
	if len(authority) == 0 && entry.CertificateAuthority != "" {
		var err error
		if authority, err = os.ReadFile(entry.CertificateAuthority); err != nil {
			return Endpoint{}, fmt.Errorf("cannot read the certificate-authority file of the kubeconfig entry: %w", err)
		}
	}
	if len(authority) == 0 {
		return Endpoint{}, errors.New("the kubeconfig entry has no certificate-authority-data, so pods cannot verify the server. Add " +
			"certificate-authority-data to the entry; it is required for public CAs too")
	}
	return Endpoint{Server: server, TLSServerName: entry.TLSServerName, CA: authority}, nil
}
