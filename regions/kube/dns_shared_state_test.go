package kube

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// replaceStateWith returns an edit function that writes text and saves the state that it replaces.
func replaceStateWith(text string, current *string) func([]byte) ([]byte, error) {
	return func(data []byte) ([]byte, error) {
		*current = string(data)
		return []byte(text), nil
	}
}

// Updates are conditional. An oversized state is cleared, and the credentials stay intact.
func TestSharedStateUpdate(t *testing.T) {
	t.Parallel()
	r := newRenewalFixture(t)
	shared := NewSharedState(r.localCluster, r.dir, "bank", "bank")
	if data, err := shared.Load(t.Context()); data != nil || err != nil {
		t.Errorf("before anything was mounted: %q, %v", data, err)
	}
	var current string
	r.conflictsLeft = 2
	if err := shared.Update(t.Context(), replaceStateWith("one", &current)); err != nil || current != "" {
		t.Errorf("after two conflicts: %v, on %q", err, current)
	}
	version := r.version
	if err := shared.Update(t.Context(), func([]byte) ([]byte, error) { return nil, nil }); err != nil || r.version != version {
		t.Errorf("nothing to write: %v, version %d after %d", err, r.version, version)
	}
	for what, want := range map[string]error{"the edit fails": errors.New("a later format"), "others are always faster": ErrObjectChanged} {
		r.conflictsLeft = maxSecretWriteAttempts
		err := shared.Update(t.Context(), func([]byte) ([]byte, error) {
			if errors.Is(want, ErrObjectChanged) {
				return []byte("two"), nil
			}
			return nil, want
		})
		if !errors.Is(err, want) {
			t.Errorf("%s: %v", what, err)
		}
	}
	r.conflictsLeft = 0
	if err := shared.Update(t.Context(), replaceStateWith(strings.Repeat("x", maxSharedStateBytes+1), &current)); err == nil ||
		current != "one" ||
		!strings.Contains(err.Error(), "524288") {
		t.Errorf("too much: %v, on %q", err, current)
	}
	if remaining := r.secret["data"].(map[string]any)[regions.CredentialsStateKey]; remaining != "" {
		t.Errorf("stale data remains: %v", remaining)
	}
	if token, _ := r.storedToken(t); token != "token-0" {
		t.Errorf("the token is %q", token)
	}
}

// The state file is mounted next to the credentials and changes frequently.
func TestSharedStateChangeDoesNotReloadClients(t *testing.T) {
	t.Parallel()
	r := newRenewalFixture(t)
	before, replaced, err := r.mounted.Cluster("euw1")
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"one", "two"} {
		writeMountedFile(t, r.dir, regions.CredentialsStateKey, text)
		r.mounted.reload()
		if data, err := NewSharedState(r.localCluster, r.dir, "bank", "bank").Load(t.Context()); string(data) != text || err != nil {
			t.Errorf("mounted: %q, %v", data, err)
		}
	}
	if after, _, _ := r.mounted.Cluster("euw1"); after != before {
		t.Error("another way took the place of the present one")
	}
	select {
	case <-replaced:
		t.Error("the present way was replaced")
	default:
	}
}

// On a real API server, neither apply removes the other's keys or makes a credential due for renewal.
func TestSharedStateCoexistsWithCredentials(t *testing.T) {
	c, namespace := newSandboxNamespace(t)
	createDNSServerAccount(t, c, namespace)
	scope := newInClusterDNSScope(t, c, namespace, time.Now)
	shared := NewSharedState(c, t.TempDir(), "bank", namespace)
	var current string
	if err := shared.Update(t.Context(), replaceStateWith("early", &current)); err != nil {
		t.Errorf("without a Secret: %v", err)
	}
	if _, err := c.clientset.CoreV1().Secrets(namespace).Get(t.Context(), regions.CredentialsSecretName("bank"),
		metav1.GetOptions{}); err == nil {
		t.Error("a Secret was made")
	}
	mustIssueAndStoreToken(t, c, scope)
	due := mustObserve(t, c, scope).DNSServer.Credentials
	if err := shared.Update(t.Context(), replaceStateWith("one", &current)); err != nil {
		t.Fatal(err)
	}
	if after := mustObserve(t, c, scope).DNSServer.Credentials; !reflect.DeepEqual(after, due) {
		t.Errorf("credentials %+v, before %+v", after, due)
	}
	token := mustGetCredentialsSecret(t, c, namespace).Data["c1.token"]
	mustIssueAndStoreToken(t, c, scope)
	before := mustGetCredentialsSecret(t, c, namespace)
	if string(before.Data[regions.CredentialsStateKey]) != "one" || string(before.Data["c1.token"]) == string(token) {
		t.Error("a run removed the DNS server's state, or issued nothing")
	}
	if err := shared.Update(t.Context(), replaceStateWith("two", &current)); err != nil || current != "one" {
		t.Errorf("%v, on %q", err, current)
	}
	if after := mustGetCredentialsSecret(t, c, namespace); string(after.Data["c1.token"]) != string(before.Data["c1.token"]) ||
		len(after.Data) != 3 {
		t.Errorf("the DNS server changed the credentials: %d keys", len(after.Data))
	}
}
