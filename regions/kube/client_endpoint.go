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

// Endpoint is the address and CA with which pods in other clusters connect to an API server. It contains no secrets.
type Endpoint struct {
	Server        string `json:"Server"`        // an https URL
	TLSServerName string `json:"TLSServerName"` // set if the certificate's name differs from the URL's host
	CA            []byte `json:"CA"`            // PEM; never empty
}

// digest returns "sha256:" and 16 hexadecimal digits that identify the endpoint.
func (e Endpoint) digest() string {
	const bytesShown = 8
	encoded, _ := json.Marshal(e) // strings and bytes always marshal
	sum := sha256.Sum256(encoded)
	return "sha256:" + hex.EncodeToString(sum[:bytesShown])
}

func (e Endpoint) toKubeconfigEntry() *clientcmdapi.Cluster {
	return &clientcmdapi.Cluster{Server: e.Server, TLSServerName: e.TLSServerName, CertificateAuthorityData: e.CA}
}

func endpointFromKubeconfig(entry *clientcmdapi.Cluster) Endpoint {
	return Endpoint{Server: entry.Server, TLSServerName: entry.TLSServerName, CA: entry.CertificateAuthorityData}
}

// Endpoint returns the endpoint of this cluster's API server, at server or, if that is empty, at the kubeconfig's address. The CA comes
// from the kubeconfig, inline or from its file.
//
// Pods send tokens to the endpoint and the DNS server image has no root CAs, so http, insecure-skip-tls-verify and a missing CA are
// errors. Pods cannot use a proxy-url, so server is required if the kubeconfig has one.
func (c *connection) Endpoint(server string) (Endpoint, error) {
	endpoint, err := validatedEndpoint(c.kubeconfigEntry, server)
	if err != nil {
		return Endpoint{}, fmt.Errorf("cluster %s: pods in other clusters cannot connect to this cluster's API server: %w", c.name, err)
	}
	return endpoint, nil
}

func validatedEndpoint(entry *clientcmdapi.Cluster, server string) (Endpoint, error) {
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
	caData := entry.CertificateAuthorityData
	if len(caData) == 0 && entry.CertificateAuthority != "" {
		var err error
		if caData, err = os.ReadFile(entry.CertificateAuthority); err != nil {
			return Endpoint{}, fmt.Errorf("cannot read the certificate-authority file of the kubeconfig entry: %w", err)
		}
	}
	if len(caData) == 0 {
		return Endpoint{}, errors.New("the kubeconfig entry has no certificate-authority-data, so pods cannot verify the server. Add " +
			"certificate-authority-data to the entry; it is required for public CAs too")
	}
	return Endpoint{Server: server, TLSServerName: entry.TLSServerName, CA: caData}, nil
}
