package kube

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

func TestEndpointValidation(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(file, []byte("from a file"), 0o600); err != nil {
		t.Fatal(err)
	}
	inline := clientcmdapi.Cluster{Server: "https://10.0.0.1:6443", CertificateAuthorityData: []byte("inline")}
	with := func(edit func(*clientcmdapi.Cluster)) clientcmdapi.Cluster {
		out := inline
		edit(&out)
		return out
	}
	cases := []struct {
		name   string
		entry  clientcmdapi.Cluster
		server string
		want   Endpoint
		fails  bool
	}{
		{name: "the kubeconfig's own", entry: inline, want: Endpoint{Server: "https://10.0.0.1:6443", CA: []byte("inline")}},
		{
			name: "the topology's", entry: inline, server: "https://api.example.com",
			want: Endpoint{Server: "https://api.example.com", CA: []byte("inline")},
		},
		{name: "a name of its certificate", entry: with(func(c *clientcmdapi.Cluster) {
			c.TLSServerName = "kubernetes"
		}), want: Endpoint{Server: "https://10.0.0.1:6443", TLSServerName: "kubernetes", CA: []byte("inline")}},
		{
			name:  "a CA file",
			entry: with(func(c *clientcmdapi.Cluster) { c.CertificateAuthorityData, c.CertificateAuthority = nil, file }),
			want:  Endpoint{Server: "https://10.0.0.1:6443", CA: []byte("from a file")},
		},
		{name: "a file that is missing", entry: with(func(c *clientcmdapi.Cluster) {
			c.CertificateAuthorityData, c.CertificateAuthority = nil, file+".not"
		}), fails: true},
		{name: "no authority", entry: with(func(c *clientcmdapi.Cluster) { c.CertificateAuthorityData = nil }), fails: true},
		{name: "nobody verifies", entry: with(func(c *clientcmdapi.Cluster) { c.InsecureSkipTLSVerify = true }), fails: true},
		{name: "nobody verifies the topology's", entry: with(func(c *clientcmdapi.Cluster) {
			c.InsecureSkipTLSVerify = true
		}), server: "https://a.example.com", fails: true},
		{name: "in the clear", entry: with(func(c *clientcmdapi.Cluster) { c.Server = "http://10.0.0.1:8080" }), fails: true},
		{name: "in the clear, by the topology", entry: inline, server: "http://a.example.com", fails: true},
		{name: "through the operator's proxy", entry: with(func(c *clientcmdapi.Cluster) {
			c.ProxyURL = "socks5://127.0.0.1:1080"
		}), fails: true},
		{name: "a proxy that others do not need", entry: with(func(c *clientcmdapi.Cluster) {
			c.ProxyURL = "socks5://127.0.0.1:1080"
		}), server: "https://a.example.com", want: Endpoint{Server: "https://a.example.com", CA: []byte("inline")}},
	}
	var output strings.Builder
	for _, c := range cases {
		got, err := (&connection{name: "use1", kubeconfigEntry: &c.entry}).Endpoint(c.server)
		if (err != nil) != c.fails || got.digest() != c.want.digest() {
			t.Errorf("%s: got %+v, %v, want %+v", c.name, got, err, c.want)
		}
		if c.fails {
			fmt.Fprintf(&output, "%s: %v\n", c.name, err)
		}
	}
	golden.Assert(t, strings.ReplaceAll(output.String(), file, "FILE"), "errors-endpoint.golden")
}

func TestEndpointDigestCoversAllFields(t *testing.T) {
	seen := map[string]Endpoint{}
	for _, e := range []Endpoint{
		{},
		{Server: "https://a"},
		{Server: "https://b"},
		{Server: "https://a", CA: []byte("x")},
		{Server: "https://a", CA: []byte("y")},
		{Server: "https://a", TLSServerName: "n"},
	} {
		if other, known := seen[e.digest()]; known {
			t.Errorf("%+v and %+v have one digest", e, other)
		}
		seen[e.digest()] = e
	}
}
