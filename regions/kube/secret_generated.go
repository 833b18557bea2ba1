package kube

import (
	"context"
	"encoding/base64"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"quorate.dev/quorate/regions"
)

// ReadGeneratedSecret returns the data of the Secret with a profile's generatedSecrets. It is empty if the Secret does not exist.
func (s certificateStore) ReadGeneratedSecret(ctx context.Context, scope Scope) (map[string]string, error) {
	return s.ReadSecretData(ctx, scope, regions.GeneratedSecretName(scope.Deployment))
}

// ReadSecretData returns the values of a Secret in the deployment's namespace, or none if it does not exist. It includes the annotations
// that StoreSecretData has written.
func (s certificateStore) ReadSecretData(ctx context.Context, scope Scope, name string) (map[string]string, error) {
	data := map[string]string{}
	return data, ignoreNotFound(s.doRead(ctx, "get Secret "+scope.Namespace+"/"+name, func(ctx context.Context) error {
		secret, err := s.clientset.CoreV1().Secrets(scope.Namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		for key, value := range secret.Data {
			data[key] = string(value)
		}
		for key, value := range secret.Annotations {
			if slices.Contains(fieldOwners(secret.ManagedFields, fieldpath.MakePathOrDie("metadata", "annotations", key)), ManagerQuorate) {
				data[regions.SecretAnnotationPrefix+key] = value
			}
		}
		return nil
	}))
}

// StoreGeneratedSecret creates or updates that Secret.
func (s certificateStore) StoreGeneratedSecret(ctx context.Context, scope Scope, data map[string]string) error {
	return s.StoreSecretData(ctx, scope, regions.GeneratedSecretName(scope.Deployment), data)
}

// StoreSecretData creates or updates a Secret in the deployment's namespace. It removes the keys that an earlier call has written.
func (s certificateStore) StoreSecretData(ctx context.Context, scope Scope, name string, data map[string]string) error {
	encoded, annotations := map[string]any{}, map[string]any{}
	for key, value := range data {
		if annotation, isAnnotation := strings.CutPrefix(key, regions.SecretAnnotationPrefix); isAnnotation {
			annotations[annotation] = value
		} else {
			encoded[key] = base64.StdEncoding.EncodeToString([]byte(value))
		}
	}
	return s.forceApply(ctx, map[string]any{"apiVersion": "v1", "kind": "Secret", "data": encoded, "metadata": map[string]any{
		"name": name, "namespace": scope.Namespace, "annotations": annotations,
		"labels": map[string]any{instanceLabel: scope.Deployment, managedByLabel: ManagerQuorate},
	}})
}
