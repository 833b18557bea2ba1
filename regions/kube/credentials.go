package kube

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/regions"
)

// credentialsAnnotation on the Secret holds the tokenMetadata of each cluster, as JSON.
const credentialsAnnotation = "quorate.dev/credentials"

// credentialNote describes the token for one cluster.
type credentialNote struct {
	Issued  time.Time `json:"issued"`
	Expires time.Time `json:"expires"`
	// Account is the UID of the ServiceAccount that all clusters share.
	Account string `json:"account"`
	// Endpoint is the digest of the API server's address and CA.
	Endpoint string `json:"endpoint"`
	// Own is the UID of the per-cluster ServiceAccount, if the token belongs to one. It is read from the token.
	Own string `json:"own,omitempty"`
}

// of sets Own from the token's claims.
func (n credentialNote) of(token []byte) credentialNote {
	if _, n.Own = accountOf(token); n.Own == n.Account {
		n.Own = ""
	}
	return n
}

// due returns why the token must be reissued, or "": the API server's endpoint has changed, or less than half of the lifetime remains.
func (n credentialNote) due(endpoint Endpoint, now time.Time) string {
	left := n.Expires.Sub(now)
	switch {
	case n.Endpoint != endpoint.digest():
		return "the cluster's API server address or CA certificate has changed since the credentials were issued"
	case left <= 0:
		return "expired " + n.Expires.UTC().Format(time.RFC3339)
	case left < n.Expires.Sub(n.Issued)/2:
		return "expires " + n.Expires.UTC().Format(time.RFC3339)
	}
	return ""
}

// credentials is the content of one cluster's credentials Secret: a token and a kubeconfig entry for every other cluster. It never leaves
// this package.
type credentials struct {
	resourceVersion string // empty if the Secret does not exist
	ours            bool   // also true after a restore from a backup
	notes           map[string]credentialNote
	entries         map[string]*clientcmdapi.Cluster
	tokens          map[string][]byte
}

// credentialStore issues the tokens with which DNS servers watch other clusters, and stores them in a Secret.
type credentialStore struct{ objects }

// readCredentials returns an empty set if the Secret does not exist.
func (s credentialStore) readCredentials(ctx context.Context, scope Scope) (*credentials, error) {
	secret, err := s.credentialsSecret(ctx, scope)
	if err != nil {
		return nil, err
	}
	return decodeCredentials(secret), nil
}

// credentialsSecret returns an empty Secret without a resourceVersion if it does not exist.
func (s credentialStore) credentialsSecret(ctx context.Context, scope Scope) (*corev1.Secret, error) {
	name := regions.CredentialsName(scope.Deployment)
	var secret *corev1.Secret
	err := s.read(ctx, "get Secret/"+scope.Namespace+"/"+name, func(ctx context.Context) (err error) {
		secret, err = s.clientset.CoreV1().Secrets(scope.Namespace).Get(ctx, name, metav1.GetOptions{})
		return err
	})
	if apierrors.IsNotFound(err) {
		return &corev1.Secret{}, nil
	}
	return secret, err
}

// decodeCredentials ignores invalid entries, so that they are treated as never issued and get rewritten.
func decodeCredentials(secret *corev1.Secret) *credentials {
	_, ours := secret.Annotations[credentialsAnnotation]
	found := &credentials{
		resourceVersion: secret.ResourceVersion, ours: ours,
		notes: map[string]credentialNote{}, entries: map[string]*clientcmdapi.Cluster{}, tokens: map[string][]byte{},
	}
	if json.Unmarshal([]byte(secret.Annotations[credentialsAnnotation]), &found.notes) != nil || found.notes == nil {
		found.notes = map[string]credentialNote{}
	}
	if config, err := clientcmd.Load(secret.Data[regions.CredentialsKubeconfig]); err == nil {
		found.entries = config.Clusters
	}
	for cluster, note := range found.notes {
		if token := secret.Data[regions.CredentialsToken(cluster)]; len(token) > 0 {
			found.tokens[cluster], found.notes[cluster] = token, note.of(token)
		}
	}
	return found
}

// states returns every credential that exists or should exist, sorted by cluster.
func (h *credentials) states(scope NameServerScope) []regions.Credential {
	return statesOf(h.notes, scope, func(cluster string) string { return h.due(cluster, scope) })
}

// statesOf returns every credential that exists or should exist, with the renewal reason for watched clusters.
func statesOf(notes map[string]credentialNote, scope NameServerScope, due func(cluster string) string) []regions.Credential {
	var out []regions.Credential
	for cluster := range scope.Watches {
		if _, noted := notes[cluster]; !noted {
			out = append(out, regions.Credential{Cluster: cluster, Due: regions.DueNever})
		}
	}
	for cluster, note := range notes {
		state := regions.Credential{Cluster: cluster, Account: note.Account, Own: note.Own, Expires: note.Expires}
		if _, watched := scope.Watches[cluster]; watched {
			state.Due = due(cluster)
		} else {
			state.Extra = true
		}
		out = append(out, state)
	}
	slices.SortFunc(out, func(a, b regions.Credential) int { return cmp.Compare(a.Cluster, b.Cluster) })
	return out
}

// due returns why an issued credential must be reissued, or "". It also checks that the Secret's data is complete.
func (h *credentials) due(cluster string, scope NameServerScope) string {
	note := h.notes[cluster]
	if h.tokens[cluster] == nil || h.entries[cluster] == nil {
		return "the token or kubeconfig entry is missing from the Secret"
	}
	if written := endpointIn(h.entries[cluster]); written.digest() != note.Endpoint {
		return note.due(written, scope.Now())
	}
	return note.due(scope.Watches[cluster], scope.Now())
}

// take stores the grants, and drops credentials that are incomplete or belong to clusters that are no longer watched.
func (h *credentials) take(scope NameServerScope, grants []Grant) {
	for _, g := range grants {
		note := credentialNote{Issued: g.Issued.UTC(), Expires: g.Expires.UTC(), Account: g.Account, Endpoint: g.endpoint.digest()}
		h.notes[g.Cluster] = note.of(g.token.value)
		h.entries[g.Cluster], h.tokens[g.Cluster] = g.endpoint.entry(), g.token.value
	}
	maps.DeleteFunc(h.notes, func(cluster string, _ credentialNote) bool {
		_, watched := scope.Watches[cluster]
		return !watched || h.tokens[cluster] == nil || h.entries[cluster] == nil
	})
}

// object encodes the credentials deterministically.
func (h *credentials) object(scope Scope) (map[string]any, error) {
	notes, err := json.Marshal(h.notes)
	if err != nil {
		return nil, fmt.Errorf("cannot encode credential metadata: %w", err)
	}
	config := clientcmdapi.NewConfig()
	data := map[string]any{}
	for cluster := range h.notes {
		key := regions.CredentialsToken(cluster)
		config.Clusters[cluster] = h.entries[cluster]
		config.AuthInfos[cluster] = &clientcmdapi.AuthInfo{TokenFile: regions.CredentialsDir + "/" + key}
		config.Contexts[cluster] = &clientcmdapi.Context{Cluster: cluster, AuthInfo: cluster}
		data[key] = h.tokens[cluster]
	}
	kubeconfig, err := clientcmd.Write(*config)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the DNS server's kubeconfig: %w", err)
	}
	data[regions.CredentialsKubeconfig] = bytes.TrimSpace(kubeconfig)
	metadata := map[string]any{
		"name": regions.CredentialsName(scope.Deployment), "namespace": scope.Namespace,
		"labels":      nameServerLabels(scope.Deployment),
		"annotations": map[string]any{credentialsAnnotation: string(notes)},
	}
	if h.resourceVersion != "" {
		metadata["resourceVersion"] = h.resourceVersion
	}
	return map[string]any{
		"apiVersion": "v1", "kind": "Secret", "type": string(corev1.SecretTypeOpaque), "metadata": metadata, "data": data,
	}, nil
}
