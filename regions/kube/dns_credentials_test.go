package kube

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/clientcmd"
	"pgregory.net/rapid"

	"quorate.dev/quorate/regions"
)

var tokenIssueTime = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func newTestEndpoint(server string) Endpoint { return Endpoint{Server: server, CA: []byte("ca")} }

func newDNSServerScope(now time.Time, clusters ...string) DNSServerScope {
	scope := DNSServerScope{Watches: map[string]Endpoint{}, Now: func() time.Time { return now }}
	for _, c := range clusters {
		scope.Watches[c] = newTestEndpoint("https://" + c)
	}
	return scope
}

func newTestGrant(cluster string, lifetime time.Duration) TokenGrant {
	return TokenGrant{
		Cluster: cluster, Account: "uid-" + cluster, Issued: tokenIssueTime, Expires: tokenIssueTime.Add(lifetime),
		endpoint: newTestEndpoint("https://" + cluster), token: &secretToken{[]byte("secret-of-" + cluster)},
	}
}

func mustEncodeCredentialsSecret(t interface{ Fatal(...any) }, set *credentialSet) *corev1.Secret {
	object, err := set.toSecret(Scope{Deployment: "bank", Namespace: "db"})
	if err != nil {
		t.Fatal(err)
	}
	data, err := json.Marshal(object)
	if err != nil {
		t.Fatal(err)
	}
	secret := &corev1.Secret{}
	if err := json.Unmarshal(data, secret); err != nil {
		t.Fatal(err)
	}
	return secret
}

func TestCredentialRenewalReasons(t *testing.T) {
	day := 24 * time.Hour
	roundTrip := func(edit func(*corev1.Secret)) *credentialSet {
		h := decodeCredentials(&corev1.Secret{})
		h.mergeGrants(newDNSServerScope(tokenIssueTime, "eu1"), []TokenGrant{newTestGrant("eu1", 90*day)})
		secret := mustEncodeCredentialsSecret(t, h)
		edit(secret)
		return decodeCredentials(secret)
	}
	same := func(*corev1.Secret) {}
	cases := []struct {
		name string
		edit func(*corev1.Secret)
		now  time.Time
	}{
		{"new", same, tokenIssueTime.Add(day)},
		{"half its life left", same, tokenIssueTime.Add(45 * day)},
		{"less than half", same, tokenIssueTime.Add(45*day + time.Second)},
		{"over", same, tokenIssueTime.Add(91 * day)},
		{"no annotation", func(s *corev1.Secret) { s.Annotations = nil }, tokenIssueTime},
		{"not an annotation", func(s *corev1.Secret) { s.Annotations[credentialsAnnotation] = "{" }, tokenIssueTime},
		{"an annotation of null", func(s *corev1.Secret) { s.Annotations[credentialsAnnotation] = "null" }, tokenIssueTime},
		{"another server", func(s *corev1.Secret) {
			s.Data["kubeconfig"] = bytes.ReplaceAll(s.Data["kubeconfig"], []byte("https://eu1"), []byte("https://eu9"))
		}, tokenIssueTime},
		{"no token", func(s *corev1.Secret) { delete(s.Data, "eu1.token") }, tokenIssueTime},
		{"no kubeconfig", func(s *corev1.Secret) { delete(s.Data, "kubeconfig") }, tokenIssueTime},
		{"not a kubeconfig", func(s *corev1.Secret) { s.Data["kubeconfig"] = []byte("\t") }, tokenIssueTime},
		{"nothing at all", func(s *corev1.Secret) { *s = corev1.Secret{} }, tokenIssueTime},
	}
	var output strings.Builder
	for _, c := range cases {
		states := roundTrip(c.edit).credentialStates(newDNSServerScope(c.now, "eu1"))
		if len(states) != 1 || states[0].Extra {
			t.Fatalf("%s: got %+v", c.name, states)
		}
		fmt.Fprintf(&output, "%s: %s\n", c.name, cmp.Or(states[0].Due, "not due"))
		again := roundTrip(c.edit)
		again.mergeGrants(newDNSServerScope(c.now, "eu1"), []TokenGrant{newTestGrant("eu1", 90*day)})
		if states := again.credentialStates(newDNSServerScope(tokenIssueTime, "eu1")); len(states) != 1 || states[0].Due != "" {
			t.Errorf("%s: reissued: %+v", c.name, states)
		}
	}
	moved := newDNSServerScope(tokenIssueTime, "eu1")
	moved.Watches["eu1"] = newTestEndpoint("https://elsewhere")
	fmt.Fprintf(&output, "another address: %s\n", roundTrip(same).credentialStates(moved)[0].Due)
	golden.Assert(t, output.String(), "credentials-due.golden")
	if states := roundTrip(same).credentialStates(newDNSServerScope(tokenIssueTime, "ap1")); len(states) != 2 ||
		states[0].Due != regions.ReasonNeverIssued ||
		!states[1].Extra {
		t.Errorf("with another cluster: %+v", states)
	}
}

// Grants survive encoding, unwatched clusters are dropped, and the encoding is deterministic.
func TestCredentialsRoundTrip(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		names := []string{"a", "b", "c", "d"}
		pick := func(label string) []string {
			return slices.DeleteFunc(slices.Clone(names), func(string) bool { return !rapid.Bool().Draw(r, label) })
		}
		h := decodeCredentials(&corev1.Secret{})
		has := map[string]bool{}
		for range rapid.IntRange(1, 4).Draw(r, "writes") {
			watched, granted := pick("watched"), pick("granted")
			scope := newDNSServerScope(tokenIssueTime, watched...)
			var grants []TokenGrant
			for _, g := range granted {
				grants = append(grants, newTestGrant(g, time.Hour))
				has[g] = true
			}
			for name := range has {
				has[name] = slices.Contains(watched, name) && has[name]
			}
			h.mergeGrants(scope, grants)
			first, second := mustEncodeCredentialsSecret(r, h), mustEncodeCredentialsSecret(r, h)
			if fmt.Sprint(first) != fmt.Sprint(second) {
				r.Fatal("two encodings of the same credentials")
			}
			h = decodeCredentials(first)
			for _, name := range names {
				if _, exists := h.metadata[name]; exists != has[name] {
					r.Fatalf("%s kept: %v, want %v", name, exists, has[name])
				}
				if has[name] && string(first.Data[name+".token"]) != "secret-of-"+name || !has[name] && first.Data[name+".token"] != nil {
					r.Fatalf("token of %s: %q", name, first.Data[name+".token"])
				}
			}
			assertCredentialsKubeconfig(r, first, has)
		}
	})
}

func assertCredentialsKubeconfig(r *rapid.T, secret *corev1.Secret, has map[string]bool) {
	config, err := clientcmd.Load(secret.Data["kubeconfig"])
	if err != nil {
		r.Fatal(err)
	}
	for name, kept := range has {
		context := config.Contexts[name]
		if (context != nil) != kept {
			r.Fatalf("context %s: %v, want %v", name, context, kept)
		}
		if !kept {
			continue
		}
		user, cluster := config.AuthInfos[context.AuthInfo], config.Clusters[context.Cluster]
		if user.TokenFile != "/etc/quorate/credentials/"+name+".token" || user.Token != "" {
			r.Fatalf("user of %s: %v", name, user)
		}
		if cluster.Server != "https://"+name || string(cluster.CertificateAuthorityData) != "ca" {
			r.Fatalf("cluster %s: %v", name, cluster)
		}
	}
	if strings.Contains(string(secret.Data["kubeconfig"]), "secret-of-") {
		r.Fatal("a token is in the kubeconfig")
	}
}

func TestFormattedGrantOmitsToken(t *testing.T) {
	g := newTestGrant("eu1", time.Hour)
	encoded, err := json.Marshal([]any{g, &g})
	if err != nil {
		t.Fatal(err)
	}
	decimal := strings.Trim(fmt.Sprint([]byte("secret-of-eu1")), "[]")
	for _, text := range []string{
		string(encoded), fmt.Sprint(g), fmt.Sprintf("%v %+v %#v", g, &g, g), fmt.Sprintf("%+v", []TokenGrant{g}),
	} {
		if strings.Contains(text, "secret-of") || strings.Contains(text, decimal) {
			t.Errorf("a token leaks: %s", text)
		}
	}
}
