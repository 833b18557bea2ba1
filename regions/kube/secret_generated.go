package kube

import (
	"context"
	"encoding/base64"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// ReadGeneratedSecret returns the data of the Secret with a profile's generatedSecrets. It is empty if the Secret does not exist.
func (s certificateStore) ReadGeneratedSecret(ctx context.Context, scope Scope) (map[string]string, error) {
	return s.ReadSecretData(ctx, scope, regions.GeneratedSecretName(scope.Deployment))
}

// ReadSecretData returns the values of a Secret in the deployment's namespace, or none if it does not exist.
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
		return nil
	}))
}

// StoreGeneratedSecret creates or updates that Secret.
func (s certificateStore) StoreGeneratedSecret(ctx context.Context, scope Scope, data map[string]string) error {
	return s.StoreSecretData(ctx, scope, regions.GeneratedSecretName(scope.Deployment), data)
}

// StoreSecretData creates or updates a Secret in the deployment's namespace. It removes the keys that an earlier call has written.
func (s certificateStore) StoreSecretData(ctx context.Context, scope Scope, name string, data map[string]string) error {
	encoded := map[string]any{}
	for key, value := range data {
		encoded[key] = base64.StdEncoding.EncodeToString([]byte(value))
	}
	return s.forceApply(ctx, map[string]any{"apiVersion": "v1", "kind": "Secret", "data": encoded, "metadata": map[string]any{
		"name": name, "namespace": scope.Namespace,
		"labels": map[string]any{instanceLabel: scope.Deployment, managedByLabel: ManagerQuorate},
	}})
}
