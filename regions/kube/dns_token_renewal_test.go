package kube

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"quorate.dev/quorate/regions"
)

// fakeTokenServer simulates two API servers at one address: the local one, which stores the Secret, and the remote one, which issues
// tokens.
type fakeTokenServer struct {
	mu            sync.Mutex
	secret        map[string]any
	version       int
	validToken    string // the only token that the remote cluster accepts
	issued        []string
	denied        int // requests with an invalid token
	conflictsLeft int // how many more writes fail with a conflict
	down          bool
	isRemoteDown  bool
	expires       time.Time // of newly issued tokens

	downAfterConflict bool // the local cluster becomes unavailable after it rejects a write
}

func (k *fakeTokenServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	k.mu.Lock()
	defer k.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	reply := func(code int, body any) { w.WriteHeader(code); _ = json.NewEncoder(w).Encode(body) }
	status := func(code int, reason string) {
		reply(code, map[string]any{
			"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "code": code, "message": reason,
		})
	}
	last := r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:]
	switch {
	case last == "api":
		w.Header().Set("Content-Type", "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList")
		_, _ = io.WriteString(w,
			`{"kind":"APIGroupDiscoveryList","apiVersion":"apidiscovery.k8s.io/v2","items":[{"metadata":{},"versions":[`+
				`{"version":"v1","resources":[{"resource":"secrets","responseKind":{"group":"","version":"v1","kind":"Secret"},"scope":"Namespaced","verbs":["get","patch"]}]}]}]}`)
	case last == "apis":
		w.Header().Set("Content-Type", "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList")
		_, _ = io.WriteString(w, `{"kind":"APIGroupDiscoveryList","apiVersion":"apidiscovery.k8s.io/v2","items":[]}`)
	case last == "token" && k.isRemoteDown:
		status(http.StatusServiceUnavailable, "ServiceUnavailable")
	case last == "token":
		if bearer := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "); bearer != k.validToken {
			k.denied++
			status(http.StatusUnauthorized, "Unauthorized")
			return
		}
		k.validToken = fmt.Sprintf("token-%d", len(k.issued)+1)
		k.issued = append(k.issued, k.validToken)
		reply(http.StatusCreated, map[string]any{
			"kind": "TokenRequest", "apiVersion": "authentication.k8s.io/v1", "spec": map[string]any{"expirationSeconds": 7776000},
			"status": map[string]any{"token": k.validToken, "expirationTimestamp": k.expires.UTC().Format(time.RFC3339)},
		})
	case k.down:
		status(http.StatusServiceUnavailable, "ServiceUnavailable")
	case r.Method == http.MethodPatch:
		var object map[string]any
		if json.NewDecoder(r.Body).Decode(&object) != nil ||
			object["metadata"].(map[string]any)["resourceVersion"] != fmt.Sprint(k.version) || k.conflictsLeft > 0 {
			k.conflictsLeft--
			k.down = k.downAfterConflict
			k.version++
			status(http.StatusConflict, "Conflict")
			return
		}
		k.version++
		if r.URL.Query().Get("fieldManager") == managerDNSServer {
			maps.Copy(k.secret["data"].(map[string]any), object["data"].(map[string]any))
			object = k.secret
		}
		k.secret = object
		reply(http.StatusOK, object)
	default:
		k.secret["metadata"].(map[string]any)["resourceVersion"] = fmt.Sprint(k.version)
		reply(http.StatusOK, k.secret)
	}
}

// storedToken returns the token in the Secret and its metadata.
func (k *fakeTokenServer) storedToken(t *testing.T) (string, tokenMetadata) {
	t.Helper()
	k.mu.Lock()
	defer k.mu.Unlock()
	encoded, _ := k.secret["data"].(map[string]any)["euw1.token"].(string)
	token, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		t.Fatal(err)
	}
	var metadata map[string]tokenMetadata
	annotations := k.secret["metadata"].(map[string]any)["annotations"].(map[string]any)
	if err := json.Unmarshal([]byte(annotations[credentialsAnnotation].(string)), &metadata); err != nil {
		t.Fatal(err)
	}
	return string(token), metadata["euw1"]
}

// renewalFixture is a TokenRenewer in use1, which watches euw1 with a 90-day token.
type renewalFixture struct {
	*TokenRenewer
	*fakeTokenServer
	now    time.Time
	dir    string
	logged *bytes.Buffer
}

const oneDay = 24 * time.Hour

func newRenewalFixture(t *testing.T) *renewalFixture {
	t.Helper()
	k := &fakeTokenServer{validToken: "token-0", version: 1}
	server := httptest.NewTLSServer(k)
	t.Cleanup(server.Close)
	issued := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	r := &renewalFixture{fakeTokenServer: k, now: issued, dir: t.TempDir(), logged: &bytes.Buffer{}}
	k.expires = issued.Add(120 * oneDay)
	ca := rest.TLSClientConfig{Insecure: true}
	opts := Options{Version: "test", Logger: slog.New(slog.NewTextHandler(r.logged, nil)), RequestTimeout: 5 * time.Second}
	localCluster, err := newClusterWithKeepAlive(&rest.Config{Host: server.URL, TLSClientConfig: ca}, "use1", opts.withDefaults())
	if err != nil {
		t.Fatal(err)
	}
	endpoint := Endpoint{Server: server.URL, CA: serverCertificatePEM(server)}
	scope := Scope{Deployment: "bank", Namespace: "bank", DNSServer: &DNSServerScope{Watches: map[string]Endpoint{"euw1": endpoint}}}
	stored := decodeCredentials(emptySecret())
	stored.mergeGrants(*scope.DNSServer, []TokenGrant{{
		Cluster: "euw1", Account: "uid-1", Issued: issued, Expires: issued.Add(90 * oneDay), endpoint: endpoint,
		token: &secretToken{[]byte("token-0")},
	}})
	object, err := stored.toSecret(scope)
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := json.Marshal(object)
	if err != nil || json.Unmarshal(encoded, &k.secret) != nil {
		t.Fatal(err)
	}
	kubeconfig, _ := base64.StdEncoding.DecodeString(k.secret["data"].(map[string]any)[regions.CredentialsKubeconfigKey].(string))
	writeMountedFile(t, r.dir, regions.CredentialsKubeconfigKey, string(kubeconfig))
	writeMountedFile(t, r.dir, "euw1.token", "token-0")
	r.TokenRenewer = NewTokenRenewer(localCluster, OpenMountedCredentials(r.dir, []string{"euw1"}, opts), TokenRenewalScope{
		Deployment: "bank", Namespace: "bank", Namespaces: map[string]string{"euw1": "bank"}, Now: func() time.Time { return r.now },
	})
	return r
}

func (r *renewalFixture) mustRenewDueTokens(t *testing.T) {
	t.Helper()
	if err := r.RenewDueTokens(t.Context()); err != nil {
		t.Error(err)
	}
}

// The schedules use the renewer of the DNS servers. Each Job is a new process, which has only the mounted Secret. The provider caps tokens
// at 24 hours, the renewal runs as rarely as a topology may declare, and every third Job is missed.
func TestTaskTokensLastFiveYears(t *testing.T) {
	t.Parallel()
	r := newRenewalFixture(t)
	r.now = r.now.Add(80 * oneDay) // the fixture's first token lasts 90
	const interval = 6 * time.Hour
	for i, end := 0, r.now.Add(5*366*oneDay); r.now.Before(end); i, r.now = i+1, r.now.Add(interval) {
		token, metadata := r.storedToken(t)
		if !metadata.Expires.After(r.now) || token != r.validToken {
			t.Fatalf("at %s, the Secret has %s, %+v\n%s", r.now, token, metadata, r.logged)
		}
		if r.expires = r.now.Add(oneDay); i%3 == 2 {
			continue
		}
		writeMountedFile(t, r.dir, "euw1.token", token)
		r.mounted.reload()
		r.TokenRenewer = NewTokenRenewer(r.localCluster, r.mounted, r.scope)
		r.mustRenewDueTokens(t)
	}
}

// The new token is stored and used, even while the mounted file still has the previous one.
func TestTokenIsRenewedBeforeHalfItsLifetime(t *testing.T) {
	t.Parallel()
	r := newRenewalFixture(t)
	r.now = r.now.Add(35 * oneDay)
	if r.mustRenewDueTokens(t); len(r.issued) != 0 {
		t.Errorf("renewed early: %q", r.issued)
	}
	r.now = r.now.Add(2 * oneDay)
	r.mustRenewDueTokens(t)
	if token, metadata := r.storedToken(t); token != "token-1" || metadata.Account != "uid-1" || !metadata.Expires.Equal(r.expires) ||
		len(r.issued) != 1 {
		t.Errorf("the Secret has %s, %+v; given %q", token, metadata, r.issued)
	}
	if r.mustRenewDueTokens(t); len(r.issued) != 1 {
		t.Errorf("renewed again: %q", r.issued)
	}
	r.now, r.expires = r.now.Add(60*oneDay), r.expires.Add(90*oneDay) // the first token, still in the file, has expired
	r.mustRenewDueTokens(t)
	if token, _ := r.storedToken(t); token != "token-2" || r.denied != 0 {
		t.Errorf("the Secret has %s; %d requests with a former token", token, r.denied)
	}
	r.validToken = "from a run"
	writeMountedFile(t, r.dir, "euw1.token", r.validToken)
	r.mounted.reload()
	r.now, r.expires = r.now.Add(60*oneDay), r.expires.Add(90*oneDay)
	r.mustRenewDueTokens(t)
	if token, _ := r.storedToken(t); token != "token-3" || r.denied != 0 {
		t.Errorf("the latest token in the file is not used: %s; %d", token, r.denied)
	}
	if strings.Contains(r.logged.String(), "token-") {
		t.Errorf("a token is in the log:\n%s", r.logged)
	}
}

// A renewed token is kept until it can be stored.
func TestTokenRenewalSurvivesWriteConflicts(t *testing.T) {
	t.Parallel()
	r := newRenewalFixture(t)
	r.now = r.now.Add(40 * oneDay)
	r.conflictsLeft = 2
	r.mustRenewDueTokens(t)
	if token, _ := r.storedToken(t); token != "token-1" {
		t.Errorf("after two conflicts the Secret has %s", token)
	}
	r.now, r.expires = r.now.Add(40*oneDay), r.expires.Add(40*oneDay)
	r.conflictsLeft = maxSecretWriteAttempts
	if err := r.RenewDueTokens(t.Context()); !errors.Is(err, ErrObjectChanged) {
		t.Errorf("persistent conflicts: %v", err)
	}
	issuedCount := len(r.issued)
	r.mustRenewDueTokens(t)
	if token, _ := r.storedToken(t); token != r.issued[issuedCount-1] || len(r.issued) != issuedCount {
		t.Errorf("the renewed token was lost: %s of %q", token, r.issued)
	}
}

// The token is renewed anyway, and stored once the cluster is back.
func TestTokenRenewalWhileLocalClusterIsDown(t *testing.T) {
	t.Parallel()
	r := newRenewalFixture(t)
	r.mustRenewDueTokens(t)
	r.now, r.down = r.now.Add(40*oneDay), true
	if err := r.RenewDueTokens(t.Context()); err == nil || len(r.issued) != 1 {
		t.Errorf("%v, given %q", err, r.issued)
	}
	r.down = false
	r.mustRenewDueTokens(t)
	if token, _ := r.storedToken(t); token != "token-1" || len(r.issued) != 1 {
		t.Errorf("the Secret has %s; given %q", token, r.issued)
	}
}

// TestRenewalContinuesAfterFailedReread: tokens are still renewed if the local cluster fails between a conflict and the next read.
func TestRenewalContinuesAfterFailedReread(t *testing.T) {
	t.Parallel()
	r := newRenewalFixture(t)
	r.conflictsLeft, r.downAfterConflict = 1, true
	for want := 1; want <= 2; want++ {
		r.now, r.expires = r.now.Add(40*oneDay), r.now.Add(130*oneDay)
		if err := r.RenewDueTokens(t.Context()); err == nil || len(r.issued) != want {
			t.Fatalf("renewal %d: error %v, issued tokens %q", want, err, r.issued)
		}
	}
	r.down = false
	r.mustRenewDueTokens(t)
	if token, _ := r.storedToken(t); token != "token-2" {
		t.Errorf("the Secret has %s, want token-2", token)
	}
}

func TestOnlyAReachableClusterRejectsARenewal(t *testing.T) {
	t.Parallel()
	r := newRenewalFixture(t)
	r.now, r.validToken = r.now.Add(40*oneDay), "of a recreated ServiceAccount"
	if r.mustRenewDueTokens(t); !errors.As(r.Rejection("euw1"), new(*Forbidden)) {
		t.Errorf("with a revoked token: %v", r.Rejection("euw1"))
	}
	r.isRemoteDown = true
	if r.mustRenewDueTokens(t); r.Rejection("euw1") != nil {
		t.Errorf("during an outage: %v", r.Rejection("euw1"))
	}
}

// The failure is logged once.
func TestExpiredTokenIsNotRenewed(t *testing.T) {
	t.Parallel()
	r := newRenewalFixture(t)
	r.now = r.now.Add(91 * oneDay)
	r.mustRenewDueTokens(t)
	r.mustRenewDueTokens(t)
	if got := strings.Count(r.logged.String(), "level=WARN"); got != 1 || len(r.issued) != 0 {
		t.Errorf("logged %d times; issued %q:\n%s", got, r.issued, r.logged)
	}
	if err := os.Remove(filepath.Join(r.dir, "euw1.token")); err != nil {
		t.Fatal(err)
	}
}

func serverCertificatePEM(server *httptest.Server) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
}

func emptySecret() *corev1.Secret { return &corev1.Secret{} }

// A pod whose token has expired has renewed none itself. It must use a reissued one as soon as the kubelet has written the file.
func TestReissuedTokenReplacesARejectedOneAtOnce(t *testing.T) {
	t.Parallel()
	r := newRenewalFixture(t)
	r.validToken = "reissued"
	client, _, err := r.mounted.Cluster("euw1")
	if err != nil {
		t.Fatal(err)
	}
	_, err = client.requestToken(t.Context(), "bank", "account")
	if !errors.As(err, new(*Forbidden)) || !apierrors.IsUnauthorized(err) || !strings.Contains(err.Error(), "`quorate tokens renew`") {
		t.Errorf("with the expired token: %v", err)
	}
	writeMountedFile(t, r.dir, "euw1.token", "reissued")
	r.mounted.reload()
	if _, err := client.requestToken(t.Context(), "bank", "account"); err != nil {
		t.Errorf("with the reissued token: %v", err)
	}
}
