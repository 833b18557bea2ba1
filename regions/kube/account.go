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

// ownAccountsAnnotation on the credentials Secret means that the DNS server pods can renew tokens of per-cluster ServiceAccounts. Older
// pods request a token of the shared ServiceAccount, which would be denied.
const ownAccountsAnnotation = "quorate.dev/own-accounts"

// accountOf returns the ServiceAccount named in a token's claims (KEP-1205), or empty strings. It does not verify the token.
func accountOf(token []byte) (name, uid string) {
	parts := strings.Split(string(token), ".")
	if len(parts) != 3 {
		return "", ""
	}
	claims, err := base64.RawURLEncoding.DecodeString(parts[1])
	var said struct {
		Kubernetes struct {
			Account struct{ Name, UID string } `json:"serviceaccount"`
		} `json:"kubernetes.io"`
	}
	if err != nil || json.Unmarshal(claims, &said) != nil {
		return "", ""
	}
	return said.Kubernetes.Account.Name, said.Kubernetes.Account.UID
}

// watcherAccounts returns the UID of the ServiceAccount that each other cluster uses to watch this one, or nil if listing is forbidden.
func (s credentialStore) watcherAccounts(ctx context.Context, scope Scope) (map[string]string, error) {
	var list *corev1.ServiceAccountList
	err := s.read(ctx, "list DNS server ServiceAccounts in namespace "+scope.Namespace, func(ctx context.Context) (err error) {
		list, err = s.clientset.CoreV1().ServiceAccounts(scope.Namespace).List(ctx, metav1.ListOptions{
			LabelSelector: componentLabel + "=" + regions.NameServerComponent + "," + instanceLabel + "=" + scope.Deployment,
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
		if watcher, own := regions.HolderOf(scope.Deployment, list.Items[i].Name); own {
			out[watcher] = string(list.Items[i].UID)
		}
	}
	return out, nil
}

// OwnAccounts reports whether this cluster's DNS server can renew tokens of per-cluster ServiceAccounts. That is the case if it
// advertises support, already has such a token, or is not deployed yet.
func (s credentialStore) OwnAccounts(ctx context.Context, scope Scope) (bool, error) {
	secret, err := s.credentialsSecret(ctx, scope)
	if err != nil || ownAccounts(secret) {
		return err == nil, err
	}
	deployment, err := s.nameServerDeployment(ctx, scope)
	return err == nil && deployment == nil, err
}

func ownAccounts(secret *corev1.Secret) bool {
	for _, note := range decodeCredentials(secret).notes {
		if note.Own != "" {
			return true
		}
	}
	return secret.Annotations[ownAccountsAnnotation] != ""
}

// ensure applies DNS server objects that are not part of an overlay. The ServiceAccount of the DNS server pods owns them, so they are
// garbage-collected when the in-cluster DNS server is removed.
func (s credentialStore) ensure(ctx context.Context, scope Scope, objects []map[string]any) error {
	owner, err := s.serviceAccount(ctx, scope.Namespace, regions.NameServerPodAccount(scope.Deployment))
	if err != nil {
		return err
	}
	tasks := make([]func() error, len(objects))
	for i, object := range objects {
		if owner != nil {
			object["metadata"].(map[string]any)["ownerReferences"] = []any{map[string]any{
				"apiVersion": "v1", "kind": "ServiceAccount", "name": owner.Name, "uid": string(owner.UID),
			}}
		}
		tasks[i] = func() error {
			t, err := s.target(ctx, object, "")
			if err != nil {
				return err
			}
			_, err = s.patch(ctx, t, t.object, metav1.ApplyOptions{FieldManager: ManagerQuorate, Force: true})
			return err
		}
	}
	return together(tasks...)
}
