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
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/regions"
)

// credentialsAnnotation on the Secret holds the tokenMetadata of each cluster, as JSON.
const credentialsAnnotation = "quorate.dev/credentials"

// tokenMetadata describes the token for one cluster.
type tokenMetadata struct {
	Issued  time.Time `json:"issued"`
	Expires time.Time `json:"expires"`
	// Account is the UID of the ServiceAccount that all clusters share.
	Account string `json:"account"`
	// Endpoint is the digest of the API server's address and CA.
	Endpoint string `json:"endpoint"`
	// Own is the UID of the per-cluster ServiceAccount, if the token belongs to one. It is read from the token.
	Own string `json:"own,omitempty"`
}

// withTokenClaims sets Own from the token's claims.
func (n tokenMetadata) withTokenClaims(token []byte) tokenMetadata {
	if _, n.Own = serviceAccountFromToken(token); n.Own == n.Account {
		n.Own = ""
	}
	return n
}

// renewalReason returns why the token must be reissued, or "": the API server's endpoint has changed, or less than half of the lifetime
// remains.
func (n tokenMetadata) renewalReason(endpoint Endpoint, now time.Time) string {
	remaining := n.Expires.Sub(now)
	switch {
	case endpoint.Server != "" && n.Endpoint != endpoint.digest(): // a Job or a monitor does not know the addresses
		return "the cluster's API server address or CA certificate has changed since the credentials were issued"
	case remaining <= 0:
		return "expired " + n.Expires.UTC().Format(time.RFC3339)
	case remaining < n.Expires.Sub(n.Issued)/2:
		return "expires " + n.Expires.UTC().Format(time.RFC3339)
	}
	return ""
}

// credentialSet is the content of one cluster's credentials Secret: a token and a kubeconfig entry for every other cluster. It never leaves
// this package.
type credentialSet struct {
	resourceVersion   string // empty if the Secret does not exist
	writtenByQuorate  bool   // also true after a restore from a backup
	metadata          map[string]tokenMetadata
	kubeconfigEntries map[string]*clientcmdapi.Cluster
	tokens            map[string][]byte
}

// credentialStore issues the tokens with which DNS servers watch other clusters, and stores them in a Secret.
type credentialStore struct{ objectClient }

// readCredentials returns an empty set if the Secret does not exist.
func (s credentialStore) readCredentials(ctx context.Context, scope Scope) (*credentialSet, error) {
	secret, err := s.getCredentialsSecret(ctx, scope)
	if err != nil {
		return nil, err
	}
	return decodeCredentials(secret), nil
}

// getCredentialsSecret returns an empty Secret without a resourceVersion if it does not exist.
func (s credentialStore) getCredentialsSecret(ctx context.Context, scope Scope) (*corev1.Secret, error) {
	name := scope.credentialsSecret()
	secret, err := getObject(ctx, s.connection, "Secret", s.clientset.CoreV1().Secrets, scope.Namespace, name)
	if apierrors.IsNotFound(err) {
		return &corev1.Secret{}, nil
	}
	return secret, err
}

// decodeCredentials ignores invalid entries, so that they are treated as never issued and get rewritten.
func decodeCredentials(secret *corev1.Secret) *credentialSet {
	_, ours := secret.Annotations[credentialsAnnotation]
	found := &credentialSet{
		resourceVersion: secret.ResourceVersion, writtenByQuorate: ours,
		metadata: map[string]tokenMetadata{}, kubeconfigEntries: map[string]*clientcmdapi.Cluster{}, tokens: map[string][]byte{},
	}
	if json.Unmarshal([]byte(secret.Annotations[credentialsAnnotation]), &found.metadata) != nil || found.metadata == nil {
		found.metadata = map[string]tokenMetadata{}
	}
	if config, err := parseKubeconfig(secret.Data[regions.CredentialsKubeconfigKey]); err == nil {
		found.kubeconfigEntries = config.Clusters
	}
	for cluster, info := range found.metadata {
		if token := secret.Data[regions.CredentialsTokenKey(cluster)]; len(token) > 0 {
			found.tokens[cluster], found.metadata[cluster] = token, info.withTokenClaims(token)
		}
	}
	return found
}

// credentialStates returns every credential that exists or should exist, sorted by cluster.
func (h *credentialSet) credentialStates(scope DNSServerScope) []regions.Credential {
	return credentialStatesFromMetadata(h.metadata, scope, func(cluster string) string { return h.renewalReason(cluster, scope) })
}

// credentialStatesFromMetadata returns every credential that exists or should exist, with the renewal reason for watched clusters.
func credentialStatesFromMetadata(metadata map[string]tokenMetadata, scope DNSServerScope,
	renewalReason func(cluster string) string,
) []regions.Credential {
	var out []regions.Credential
	for cluster := range scope.Watches {
		if _, exists := metadata[cluster]; !exists {
			out = append(out, regions.Credential{Cluster: cluster, Due: regions.ReasonNeverIssued})
		}
	}
	for cluster, info := range metadata {
		state := regions.Credential{Cluster: cluster, Account: info.Account, Own: info.Own, Expires: info.Expires}
		if _, watched := scope.Watches[cluster]; watched {
			state.Due = renewalReason(cluster)
		} else {
			state.Extra = true
		}
		out = append(out, state)
	}
	slices.SortFunc(out, func(a, b regions.Credential) int { return cmp.Compare(a.Cluster, b.Cluster) })
	return out
}

// renewalReason returns why an issued credential must be reissued, or "". It also checks that the Secret's data is complete.
func (h *credentialSet) renewalReason(cluster string, scope DNSServerScope) string {
	info := h.metadata[cluster]
	if h.tokens[cluster] == nil || h.kubeconfigEntries[cluster] == nil {
		return "the token or kubeconfig entry is missing from the Secret"
	}
	if written := endpointFromKubeconfig(h.kubeconfigEntries[cluster]); written.digest() != info.Endpoint {
		return info.renewalReason(written, scope.Now())
	}
	return info.renewalReason(scope.Watches[cluster], scope.Now())
}

// mergeGrants stores the grants, and drops credentials that are incomplete or belong to clusters that are no longer watched.
func (h *credentialSet) mergeGrants(scope DNSServerScope, grants []TokenGrant) {
	for _, g := range grants {
		info := tokenMetadata{Issued: g.Issued.UTC(), Expires: g.Expires.UTC(), Account: g.Account, Endpoint: g.endpoint.digest()}
		h.metadata[g.Cluster] = info.withTokenClaims(g.token.value)
		h.kubeconfigEntries[g.Cluster], h.tokens[g.Cluster] = g.endpoint.toKubeconfigEntry(), g.token.value
	}
	maps.DeleteFunc(h.metadata, func(cluster string, _ tokenMetadata) bool {
		_, watched := scope.Watches[cluster]
		return !watched || h.tokens[cluster] == nil || h.kubeconfigEntries[cluster] == nil
	})
}

// toSecret encodes the credentials deterministically.
func (h *credentialSet) toSecret(scope Scope) (map[string]any, error) {
	encoded, err := json.Marshal(h.metadata)
	if err != nil {
		return nil, fmt.Errorf("cannot encode credential metadata: %w", err)
	}
	config := clientcmdapi.NewConfig()
	data := map[string]any{}
	for cluster := range h.metadata {
		key := regions.CredentialsTokenKey(cluster)
		config.Clusters[cluster] = h.kubeconfigEntries[cluster]
		config.AuthInfos[cluster] = &clientcmdapi.AuthInfo{TokenFile: regions.CredentialsDir + "/" + key}
		config.Contexts[cluster] = &clientcmdapi.Context{Cluster: cluster, AuthInfo: cluster}
		data[key] = h.tokens[cluster]
	}
	kubeconfig, err := clientcmd.Write(*config)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the DNS server's kubeconfig: %w", err)
	}
	data[regions.CredentialsKubeconfigKey] = bytes.TrimSpace(kubeconfig)
	metadata := map[string]any{
		"name": scope.credentialsSecret(), "namespace": scope.Namespace,
		"labels":      scope.serverLabels(),
		"annotations": map[string]any{credentialsAnnotation: string(encoded)},
	}
	if h.resourceVersion != "" {
		metadata["resourceVersion"] = h.resourceVersion
	}
	return map[string]any{
		"apiVersion": "v1", "kind": "Secret", "type": string(corev1.SecretTypeOpaque), "metadata": metadata, "data": data,
	}, nil
}
