package kube

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/regions"
)

func createDNSServerAccount(t *testing.T, c *Cluster, namespace string) {
	t.Helper()
	_, err := c.Apply(t.Context(), map[string]any{
		"apiVersion": "v1", "kind": "ServiceAccount",
		"metadata": map[string]any{"name": regions.DNSServerName("bank"), "namespace": namespace},
	}, ApplyOptions{Manager: ManagerQuorate})
	if err != nil {
		t.Fatal(err)
	}
}

// newInClusterDNSScope returns a scope whose DNS server watches its own cluster, c1, so that one API server is enough.
func newInClusterDNSScope(t *testing.T, c *Cluster, namespace string, now func() time.Time) Scope {
	t.Helper()
	endpoint, err := c.Endpoint("")
	if err != nil {
		t.Fatal(err)
	}
	scope := newTestScope(namespace)
	scope.DNSServer = &DNSServerScope{Watches: map[string]Endpoint{"c1": endpoint}, Now: now}
	return scope
}

func mustGetCredentialsSecret(t *testing.T, c *Cluster, namespace string) *corev1.Secret {
	t.Helper()
	secret, err := c.clientset.CoreV1().Secrets(namespace).Get(t.Context(), regions.CredentialsSecretName("bank"), metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return secret
}

func mustObserve(t *testing.T, c *Cluster, scope Scope) regions.ClusterState {
	t.Helper()
	state, err := c.Observe(t.Context(), scope)
	if err != nil {
		t.Fatal(err)
	}
	return state
}

func mustIssueAndStoreToken(t *testing.T, c *Cluster, scope Scope) TokenGrant {
	t.Helper()
	g, err := c.IssueToken(t.Context(), scope, scope.DNSServer.Watches["c1"])
	if err != nil {
		t.Fatal(err)
	}
	if err := c.StoreGrants(t.Context(), scope, []TokenGrant{g}); err != nil {
		t.Fatal(err)
	}
	return g
}

func TestCredentialsLifecycle(t *testing.T) {
	c, namespace := newSandboxNamespace(t)
	now := time.Now()
	scope := newInClusterDNSScope(t, c, namespace, func() time.Time { return now })
	if _, err := c.IssueToken(t.Context(), scope, scope.DNSServer.Watches["c1"]); err == nil ||
		!strings.Contains(err.Error(), regions.DNSServerName("bank")) {
		t.Errorf("without a ServiceAccount: %v", err)
	}
	createDNSServerAccount(t, c, namespace)
	before := mustObserve(t, c, scope)
	if before.DNSServer.Account == "" || before.DNSServer.CredentialFor("c1").Due != regions.ReasonNeverIssued {
		t.Fatalf("before: %+v", before.DNSServer)
	}
	g := mustIssueAndStoreToken(t, c, scope)
	if g.Account != before.DNSServer.Account || time.Until(g.Expires) < 24*time.Hour || time.Since(g.Issued).Abs() > time.Minute {
		t.Errorf("grant %+v", g)
	}
	secret := mustGetCredentialsSecret(t, c, namespace)
	if secret.Labels[componentLabel] != regions.DNSServerComponent || secret.Labels[instanceLabel] != "bank" ||
		secret.Labels[managedByLabel] != "quorate" {
		t.Errorf("labels %v", secret.Labels)
	}
	if len(secret.ManagedFields) != 1 || secret.ManagedFields[0].Manager != ManagerQuorate {
		t.Errorf("managers %v", secret.ManagedFields)
	}
	after := mustObserve(t, c, scope).DNSServer.CredentialFor("c1")
	if after.Due != "" || after.Account != g.Account || !after.Expires.Equal(g.Expires) {
		t.Errorf("after: %+v", after)
	}
	now = g.Issued.Add(g.Expires.Sub(g.Issued) * 2 / 3)
	if late := mustObserve(t, c, scope).DNSServer.CredentialFor("c1"); !strings.HasPrefix(late.Due, "expires ") {
		t.Errorf("late: %+v", late)
	}
	assertAuthenticatesAsDNSServer(t, secret)
}

// assertAuthenticatesAsDNSServer connects with the Secret's kubeconfig and token, and checks the identity that the API server reports.
func assertAuthenticatesAsDNSServer(t *testing.T, secret *corev1.Secret) {
	t.Helper()
	kubeconfig, err := clientcmd.Load(secret.Data["kubeconfig"])
	if err != nil {
		t.Fatal(err)
	}
	user := kubeconfig.AuthInfos[kubeconfig.Contexts["c1"].AuthInfo]
	user.Token, user.TokenFile = string(secret.Data["c1.token"]), ""
	config, err := clientcmd.NewNonInteractiveClientConfig(*kubeconfig, "c1", nil, nil).ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	client, err := kubernetes.NewForConfig(rest.CopyConfig(config))
	if err != nil {
		t.Fatal(err)
	}
	_, err = client.CoreV1().Secrets(secret.Namespace).List(t.Context(), metav1.ListOptions{})
	if want := "system:serviceaccount:" + secret.Namespace + ":quorate-dns-bank"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the token is not of %s: %v", want, err)
	}
}

// Tokens of clusters that are no longer in the topology are dropped.
func TestStoreGrantsKeepsTokensOfOtherClusters(t *testing.T) {
	c, namespace := newSandboxNamespace(t)
	createDNSServerAccount(t, c, namespace)
	scope := newInClusterDNSScope(t, c, namespace, time.Now)
	endpoint := scope.DNSServer.Watches["c1"]
	scope.DNSServer.Watches["c2"], scope.DNSServer.Watches["c3"] = endpoint, endpoint
	g, err := c.IssueToken(t.Context(), scope, endpoint)
	if err != nil {
		t.Fatal(err)
	}
	second, third := g, g
	second.Cluster, third.Cluster = "c2", "c3"
	if err := c.StoreGrants(t.Context(), scope, []TokenGrant{second, third}); err != nil {
		t.Fatal(err)
	}
	delete(scope.DNSServer.Watches, "c3")
	if extra := mustObserve(t, c, scope).DNSServer.Credentials; len(extra) != 3 || !extra[2].Extra || extra[2].Cluster != "c3" {
		t.Errorf("c3 is not extra: %+v", extra)
	}
	if err := c.StoreGrants(t.Context(), scope, []TokenGrant{g}); err != nil {
		t.Fatal(err)
	}
	state := mustObserve(t, c, scope).DNSServer
	if len(state.Credentials) != 2 || state.CredentialFor("c1").Due != "" || state.CredentialFor("c2").Due != "" {
		t.Errorf("known: %+v", state.Credentials)
	}
	secret := mustGetCredentialsSecret(t, c, namespace)
	if secret.Data["c3.token"] != nil || secret.Data["c2.token"] == nil || secret.Data["c1.token"] == nil {
		t.Errorf("keys: %v", len(secret.Data))
	}
}

func TestConcurrentStoreGrantsLosesNoTokens(t *testing.T) {
	c, namespace := newSandboxNamespace(t)
	createDNSServerAccount(t, c, namespace)
	scope := newInClusterDNSScope(t, c, namespace, time.Now)
	g := mustIssueAndStoreToken(t, c, scope)
	const writers = 6
	for i := range writers {
		scope.DNSServer.Watches[fmt.Sprint("p", i)] = scope.DNSServer.Watches["c1"]
	}
	errs := make(chan error, writers)
	for i := range writers {
		go func() {
			mine := g
			mine.Cluster = fmt.Sprint("p", i)
			errs <- c.StoreGrants(t.Context(), scope, []TokenGrant{mine})
		}()
	}
	for range writers {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
	for _, known := range mustObserve(t, c, scope).DNSServer.Credentials {
		if known.Due != "" {
			t.Errorf("%s is due: %s", known.Cluster, known.Due)
		}
	}
}

func TestStoreGrantsRefusesForeignSecret(t *testing.T) {
	c, namespace := newSandboxNamespace(t)
	createDNSServerAccount(t, c, namespace)
	scope := newInClusterDNSScope(t, c, namespace, time.Now)
	applyAsManager(t, c, map[string]any{
		"apiVersion": "v1", "kind": "Secret",
		"metadata": map[string]any{"name": regions.CredentialsSecretName("bank"), "namespace": namespace},
		"data":     map[string]any{"kubeconfig": "dGhlaXJz"}, // "theirs"
	}, "somebody", false)
	g, err := c.IssueToken(t.Context(), scope, scope.DNSServer.Watches["c1"])
	if err != nil {
		t.Fatal(err)
	}
	err = c.StoreGrants(t.Context(), scope, []TokenGrant{g})
	if _, conflict := errors.AsType[*FieldConflictError](err); !conflict || !strings.Contains(err.Error(), "somebody") {
		t.Errorf("error %v", err)
	}
	if got := mustGetCredentialsSecret(t, c, namespace).Data["kubeconfig"]; string(got) != "theirs" {
		t.Error("the Secret was overwritten")
	}
}

func TestTokensAreNotLogged(t *testing.T) {
	var log bytes.Buffer
	verbose := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.Level(-100)}))
	_, namespace := newSandboxNamespace(t)
	c := loadSandboxKubeconfig(t).openCluster(t, Options{Version: "test", Logger: verbose})
	createDNSServerAccount(t, c, namespace)
	mustIssueAndStoreToken(t, c, newInClusterDNSScope(t, c, namespace, time.Now))
	token := string(mustGetCredentialsSecret(t, c, namespace).Data["c1.token"])
	if len(token) < 100 || !strings.HasPrefix(token, "ey") {
		t.Fatal("there is no token")
	}
	if strings.Contains(log.String(), token[:40]) || strings.Contains(log.String(), token[len(token)-40:]) {
		t.Error("a token was logged")
	}
}

// The credentials are reported as unreadable, and the rest of the state is still returned.
func TestDNSServerStateWithoutSecretAccess(t *testing.T) {
	c, namespace := newSandboxNamespace(t)
	createDNSServerAccount(t, c, namespace)
	grantViewRoleToReader(t, c, namespace)
	rig := loadSandboxKubeconfig(t)
	user := rig.authInfo()
	user.Impersonate = "system:serviceaccount:" + namespace + ":reader"
	limited := rig.openCluster(t, Options{Version: "test"})
	var state *regions.DNSServerState
	var readable bool
	eventually(t, "the role takes effect", func() bool {
		var err error
		state, readable, err = limited.readDNSServerState(t.Context(), newInClusterDNSScope(t, c, namespace, time.Now))
		return err == nil
	})
	if readable || state.Account == "" || len(state.Credentials) > 0 {
		t.Errorf("state %+v, looked %v", state, readable)
	}
}

// grantViewRoleToReader binds ClusterRole view, which excludes Secrets, to ServiceAccount reader.
func grantViewRoleToReader(t *testing.T, c *Cluster, namespace string) {
	t.Helper()
	_, err := c.Apply(context.WithoutCancel(t.Context()), map[string]any{
		"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding",
		"metadata": map[string]any{"name": "reader", "namespace": namespace},
		"roleRef":  map[string]any{"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "view"},
		"subjects": []any{map[string]any{"kind": "ServiceAccount", "name": "reader", "namespace": namespace}},
	}, ApplyOptions{Manager: ManagerQuorate})
	if err != nil {
		t.Fatal(err)
	}
}
