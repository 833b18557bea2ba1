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

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func endpointOn(server string) Endpoint { return Endpoint{Server: server, CA: []byte("ca")} }

func nameServerScope(now time.Time, clusters ...string) NameServerScope {
	scope := NameServerScope{Watches: map[string]Endpoint{}, Now: func() time.Time { return now }}
	for _, c := range clusters {
		scope.Watches[c] = endpointOn("https://" + c)
	}
	return scope
}

func grant(cluster string, lifetime time.Duration) Grant {
	return Grant{
		Cluster: cluster, Account: "uid-" + cluster, Issued: epoch, Expires: epoch.Add(lifetime),
		endpoint: endpointOn("https://" + cluster), token: &secretToken{[]byte("secret-of-" + cluster)},
	}
}

func stored(t interface{ Fatal(...any) }, kept *credentials) *corev1.Secret {
	object, err := kept.object(Scope{Deployment: "bank", Namespace: "db"})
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

func TestCredentialsDue(t *testing.T) {
	day := 24 * time.Hour
	kept := func(edit func(*corev1.Secret)) *credentials {
		h := decodeCredentials(&corev1.Secret{})
		h.take(nameServerScope(epoch, "eu1"), []Grant{grant("eu1", 90*day)})
		secret := stored(t, h)
		edit(secret)
		return decodeCredentials(secret)
	}
	same := func(*corev1.Secret) {}
	cases := []struct {
		name string
		edit func(*corev1.Secret)
		now  time.Time
	}{
		{"new", same, epoch.Add(day)},
		{"half its life left", same, epoch.Add(45 * day)},
		{"less than half", same, epoch.Add(45*day + time.Second)},
		{"over", same, epoch.Add(91 * day)},
		{"no annotation", func(s *corev1.Secret) { s.Annotations = nil }, epoch},
		{"not an annotation", func(s *corev1.Secret) { s.Annotations[credentialsAnnotation] = "{" }, epoch},
		{"an annotation of null", func(s *corev1.Secret) { s.Annotations[credentialsAnnotation] = "null" }, epoch},
		{"another server", func(s *corev1.Secret) {
			s.Data["kubeconfig"] = bytes.ReplaceAll(s.Data["kubeconfig"], []byte("https://eu1"), []byte("https://eu9"))
		}, epoch},
		{"no token", func(s *corev1.Secret) { delete(s.Data, "eu1.token") }, epoch},
		{"no kubeconfig", func(s *corev1.Secret) { delete(s.Data, "kubeconfig") }, epoch},
		{"not a kubeconfig", func(s *corev1.Secret) { s.Data["kubeconfig"] = []byte("\t") }, epoch},
		{"nothing at all", func(s *corev1.Secret) { *s = corev1.Secret{} }, epoch},
	}
	var said strings.Builder
	for _, c := range cases {
		states := kept(c.edit).states(nameServerScope(c.now, "eu1"))
		if len(states) != 1 || states[0].Extra {
			t.Fatalf("%s: got %+v", c.name, states)
		}
		fmt.Fprintf(&said, "%s: %s\n", c.name, cmp.Or(states[0].Due, "not due"))
		again := kept(c.edit)
		again.take(nameServerScope(c.now, "eu1"), []Grant{grant("eu1", 90*day)})
		if states := again.states(nameServerScope(epoch, "eu1")); len(states) != 1 || states[0].Due != "" {
			t.Errorf("%s: reissued: %+v", c.name, states)
		}
	}
	moved := nameServerScope(epoch, "eu1")
	moved.Watches["eu1"] = endpointOn("https://elsewhere")
	fmt.Fprintf(&said, "another address: %s\n", kept(same).states(moved)[0].Due)
	golden.Assert(t, said.String(), "credentials-due.golden")
	if states := kept(same).states(nameServerScope(epoch, "ap1")); len(states) != 2 || states[0].Due != regions.DueNever ||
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
			scope := nameServerScope(epoch, watched...)
			var grants []Grant
			for _, g := range granted {
				grants = append(grants, grant(g, time.Hour))
				has[g] = true
			}
			for name := range has {
				has[name] = slices.Contains(watched, name) && has[name]
			}
			h.take(scope, grants)
			first, second := stored(r, h), stored(r, h)
			if fmt.Sprint(first) != fmt.Sprint(second) {
				r.Fatal("two encodings of the same credentials")
			}
			h = decodeCredentials(first)
			for _, name := range names {
				if _, noted := h.notes[name]; noted != has[name] {
					r.Fatalf("%s kept: %v, want %v", name, noted, has[name])
				}
				if has[name] && string(first.Data[name+".token"]) != "secret-of-"+name || !has[name] && first.Data[name+".token"] != nil {
					r.Fatalf("token of %s: %q", name, first.Data[name+".token"])
				}
			}
			checkKubeconfig(r, first, has)
		}
	})
}

func checkKubeconfig(r *rapid.T, secret *corev1.Secret, has map[string]bool) {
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

func TestGrantShowsNoToken(t *testing.T) {
	g := grant("eu1", time.Hour)
	encoded, err := json.Marshal([]any{g, &g})
	if err != nil {
		t.Fatal(err)
	}
	decimal := strings.Trim(fmt.Sprint([]byte("secret-of-eu1")), "[]")
	for _, text := range []string{
		string(encoded), fmt.Sprint(g), fmt.Sprintf("%v %+v %#v", g, &g, g), fmt.Sprintf("%+v", []Grant{g}),
	} {
		if strings.Contains(text, "secret-of") || strings.Contains(text, decimal) {
			t.Errorf("a token leaks: %s", text)
		}
	}
}
