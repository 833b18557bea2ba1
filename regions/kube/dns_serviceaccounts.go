package kube

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// annotationPerClusterAccounts on the credentials Secret means that the DNS server pods can renew tokens of per-cluster ServiceAccounts.
// Older pods request a token of the shared ServiceAccount, which would be denied.
const annotationPerClusterAccounts = "quorate.dev/own-accounts"

// serviceAccountFromToken returns the ServiceAccount named in a token's claims, or empty strings.
func serviceAccountFromToken(token []byte) (name, uid string) {
	account := parseTokenClaims(token).Account
	return account.Name, account.UID
}

// tokenClaims are Kubernetes' own claims in a ServiceAccount token (KEP-1205).
type tokenClaims struct {
	Namespace string                     `json:"namespace"`
	Account   struct{ Name, UID string } `json:"serviceaccount"`
}

// parseTokenClaims does not verify the token.
func parseTokenClaims(token []byte) tokenClaims {
	parts := strings.Split(string(token), ".")
	if len(parts) != 3 {
		return tokenClaims{}
	}
	claims, err := base64.RawURLEncoding.DecodeString(parts[1])
	var payload struct {
		Kubernetes tokenClaims `json:"kubernetes.io"`
	}
	if err != nil || json.Unmarshal(claims, &payload) != nil {
		return tokenClaims{}
	}
	return payload.Kubernetes
}

// listPerClusterAccountUIDs returns the UID of the ServiceAccount that each other cluster uses to watch this one, or nil if listing is
// forbidden.
func (s credentialStore) listPerClusterAccountUIDs(ctx context.Context, scope Scope) (map[string]string, error) {
	var list *corev1.ServiceAccountList
	err := s.doRead(ctx, "list DNS server ServiceAccounts in namespace "+scope.Namespace, func(ctx context.Context) (err error) {
		list, err = s.clientset.CoreV1().ServiceAccounts(scope.Namespace).List(ctx, metav1.ListOptions{
			LabelSelector: componentLabel + "=" + scope.serverLabels()[componentLabel],
		})
		return err
	})
	if apierrors.IsForbidden(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	out := map[string]string{}
	for i := range list.Items {
		if watcher, own := strings.CutPrefix(list.Items[i].Name, scope.serverName()+"."); own {
			out[watcher] = string(list.Items[i].UID)
		}
	}
	return out, nil
}

// SupportsPerClusterAccounts reports whether this cluster's DNS server can renew tokens of per-cluster ServiceAccounts. That is the case
// if it advertises support, already has such a token, or is not deployed yet.
func (s credentialStore) SupportsPerClusterAccounts(ctx context.Context, scope Scope) (bool, error) {
	secret, err := s.getCredentialsSecret(ctx, scope)
	if err != nil || usesPerClusterAccounts(secret) {
		return err == nil, err
	}
	deployment, err := s.getDNSServerDeployment(ctx, scope)
	return err == nil && deployment == nil, err
}

func usesPerClusterAccounts(secret *corev1.Secret) bool {
	for _, metadata := range decodeCredentials(secret).metadata {
		if metadata.Own != "" {
			return true
		}
	}
	return secret.Annotations[annotationPerClusterAccounts] != ""
}

// applyDNSServerObjects applies DNS server objects that are not part of an overlay. The ServiceAccount of the DNS server pods owns them,
// so they are garbage-collected when the in-cluster DNS server is removed. They are applied in order, because a user without the bind verb
// can create a RoleBinding only after its Role.
func (s credentialStore) applyDNSServerObjects(ctx context.Context, scope Scope, objects []map[string]any) error {
	owner, err := s.getServiceAccount(ctx, scope.Namespace, regions.DNSServerPodAccount(scope.Deployment))
	if err != nil {
		return err
	}
	for _, object := range objects {
		if owner != nil {
			object["metadata"].(map[string]any)["ownerReferences"] = []any{map[string]any{
				"apiVersion": "v1", "kind": "ServiceAccount", "name": owner.Name, "uid": string(owner.UID),
			}}
		}
		t, err := s.resolveObject(ctx, object, "")
		if err != nil {
			return err
		}
		if _, err := s.serverSideApply(ctx, t, t.object, metav1.ApplyOptions{FieldManager: ManagerQuorate, Force: true}); err != nil {
			return err
		}
	}
	return nil
}
