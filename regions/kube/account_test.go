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

func tokenOf(name, uid string) []byte {
	claims := fmt.Sprintf(`{"kubernetes.io":{"namespace":"db","serviceaccount":{"name":%q,"uid":%q}}}`, name, uid)
	return []byte("e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".c2ln")
}

// The token's claims override the stored metadata.
func TestWhoseTokenItIs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		token []byte
		own   string
	}{
		{tokenOf("quorate-dns-bank", "shared"), ""},
		{tokenOf("quorate-dns-bank.use1", "mine"), "mine"},
		{[]byte("opaque"), ""},
		{[]byte("a.%.c"), ""},
		{[]byte("a.e30.c"), ""},
	} {
		if note := (credentialNote{Account: "shared", Own: "written by hand"}).of(c.token); note.Own != c.own || note.Account != "shared" {
			t.Errorf("%s: %+v, want %q", c.token, note, c.own)
		}
	}
}

// A per-cluster token can list EndpointSlices and renew itself, but cannot request a token of the shared ServiceAccount. The published
// metadata matches the Secret.
func TestAccountOfItsOwn(t *testing.T) {
	c, namespace := sandboxCluster(t)
	nameServerIn(t, c, namespace)
	now := time.Now()
	scope := insideScope(t, c, namespace, func() time.Time { return now })
	published := scope
	told := *scope.Authority
	told.Published, published.Authority = true, &told
	if state := mustObserve(t, c, published); len(state.Authority.Credentials) > 0 || len(state.NotLooked) == 0 {
		t.Errorf("before any report: %+v, not checked: %q", state.Authority, state.NotLooked)
	}
	scope.Holder = "c1"
	g, err := c.Grant(t.Context(), scope, scope.Authority.Watches["c1"])
	if err == nil {
		err = c.StoreGrants(t.Context(), scope, []Grant{g})
	}
	if err != nil {
		t.Fatal(err)
	}
	seen := mustObserve(t, c, scope).Authority
	credential := seen.CredentialFor("c1")
	if credential.Due != "" || credential.Own == "" || credential.Own != seen.Accounts["c1"] || credential.Account != seen.Account ||
		!seen.OwnAccounts {
		t.Errorf("seen: %+v", seen)
	}
	state := mustObserve(t, c, published)
	if got := state.Authority.CredentialFor("c1"); got != credential || len(state.NotLooked) > 0 {
		t.Errorf("reported: %+v, want %+v; not checked: %q", got, credential, state.NotLooked)
	}
	now = now.Add(publishedFor + time.Minute)
	if state := mustObserve(t, c, published); len(state.NotLooked) == 0 {
		t.Errorf("a stale report still counts: %+v", state.Authority)
	}
	as := rest.AnonymousClientConfig(c.config)
	as.BearerToken = string(g.token.value)
	client, err := kubernetes.NewForConfig(as)
	if err != nil {
		t.Fatal(err)
	}
	ask := func(name string) error {
		_, err := client.CoreV1().ServiceAccounts(namespace).CreateToken(t.Context(), name, &authenticationv1.TokenRequest{},
			metav1.CreateOptions{})
		return err
	}
	eventually(t, "the ServiceAccount renews its own token", func() bool { return ask(regions.NameServerAccount("bank", "c1")) == nil })
	if err := ask(regions.NameServerName("bank")); !apierrors.IsForbidden(err) {
		t.Errorf("a token that others share: %v", err)
	}
	if _, err := client.DiscoveryV1().EndpointSlices(namespace).List(t.Context(), metav1.ListOptions{}); err != nil {
		t.Error(err)
	}
}
