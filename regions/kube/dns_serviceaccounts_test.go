package kube

import (
	"encoding/base64"
	"fmt"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"quorate.dev/quorate/regions"
)

func newUnsignedToken(name, uid string) []byte {
	pvcs := fmt.Sprintf(`{"kubernetes.io":{"namespace":"db","serviceaccount":{"name":%q,"uid":%q}}}`, name, uid)
	return []byte("e30." + base64.RawURLEncoding.EncodeToString([]byte(pvcs)) + ".c2ln")
}

// The token's claims override the stored metadata.
func TestPerClusterAccountComesFromTokenClaims(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		token []byte
		own   string
	}{
		{newUnsignedToken("quorate-dns-bank", "shared"), ""},
		{newUnsignedToken("quorate-dns-bank.use1", "mine"), "mine"},
		{[]byte("opaque"), ""},
		{[]byte("a.%.c"), ""},
		{[]byte("a.e30.c"), ""},
	} {
		if metadata := (tokenMetadata{Account: "shared", Own: "written by hand"}).withTokenClaims(c.token); metadata.Own != c.own ||
			metadata.Account != "shared" {
			t.Errorf("%s: %+v, want %q", c.token, metadata, c.own)
		}
	}
}

// A per-cluster token can list EndpointSlices and renew itself, but cannot request a token of the shared ServiceAccount. The published
// metadata matches the Secret.
func TestPerClusterServiceAccount(t *testing.T) {
	c, namespace := newSandboxNamespace(t)
	createDNSServerAccount(t, c, namespace)
	now := time.Now()
	scope := newInClusterDNSScope(t, c, namespace, func() time.Time { return now })
	published := scope
	publishedScope := *scope.DNSServer
	publishedScope.Published, published.DNSServer = true, &publishedScope
	if state := mustObserve(t, c, published); len(state.DNSServer.Credentials) > 0 || len(state.Forbidden) == 0 {
		t.Errorf("before any report: %+v, not checked: %q", state.DNSServer, state.Forbidden)
	}
	scope.Holder = "c1"
	g, err := c.IssueToken(t.Context(), scope, scope.DNSServer.Watches["c1"])
	if err == nil {
		err = c.StoreGrants(t.Context(), scope, []TokenGrant{g})
	}
	if err != nil {
		t.Fatal(err)
	}
	observed := mustObserve(t, c, scope).DNSServer
	credential := observed.CredentialFor("c1")
	if credential.Due != "" || credential.Own == "" || credential.Own != observed.Accounts["c1"] ||
		credential.Account != observed.Account ||
		!observed.OwnAccounts {
		t.Errorf("seen: %+v", observed)
	}
	state := mustObserve(t, c, published)
	if got := state.DNSServer.CredentialFor("c1"); got != credential || len(state.Forbidden) > 0 {
		t.Errorf("reported: %+v, want %+v; not checked: %q", got, credential, state.Forbidden)
	}
	now = now.Add(publishedMetadataMaxAge + time.Minute)
	if state := mustObserve(t, c, published); len(state.Forbidden) == 0 {
		t.Errorf("a stale report still counts: %+v", state.DNSServer)
	}
	config := rest.AnonymousClientConfig(c.config)
	config.BearerToken = string(g.token.value)
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		t.Fatal(err)
	}
	requestToken := func(name string) error {
		_, err := client.CoreV1().ServiceAccounts(namespace).CreateToken(t.Context(), name, &authenticationv1.TokenRequest{},
			metav1.CreateOptions{})
		return err
	}
	eventually(t, "the ServiceAccount renews its own token", func() bool {
		return requestToken(regions.PerClusterDNSAccount("bank",
			"c1")) == nil
	})
	if err := requestToken(regions.DNSServerName("bank")); !apierrors.IsForbidden(err) {
		t.Errorf("a token that others share: %v", err)
	}
	if _, err := client.DiscoveryV1().EndpointSlices(namespace).List(t.Context(), metav1.ListOptions{}); err != nil {
		t.Error(err)
	}
}
