package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

const (
	// publishedKey holds the token metadata in a ConfigMap with the same name as the credentials Secret.
	publishedKey = "credentials.json"
	// publishedEvery is how often the DNS server pods republish unchanged metadata. It expires after publishedMetadataMaxAge, because an
	// older quorate may have changed the Secret without publishing.
	publishedEvery = time.Hour
	publishedFor   = 3 * publishedEvery
)

// published describes a cluster's credentials without tokens or addresses.
type published struct {
	Seen        time.Time                 `json:"seen"` // when the Secret was read
	Credentials map[string]credentialNote `json:"credentials"`
}

// publish writes the ConfigMap, for users who cannot read the Secret.
func (s credentialStore) publish(ctx context.Context, scope Scope, present *credentials, now time.Time) error {
	data, err := json.Marshal(published{Seen: now.UTC().Truncate(time.Second), Credentials: present.notes})
	if err != nil {
		return fmt.Errorf("cluster %s: cannot encode credential metadata: %w", s.name, err)
	}
	t, err := s.target(ctx, map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap", "data": map[string]any{publishedKey: string(data)}, "metadata": map[string]any{
			"name": regions.CredentialsName(scope.Deployment), "namespace": scope.Namespace, "labels": nameServerLabels(scope.Deployment),
		},
	}, "")
	if err != nil {
		return err
	}
	_, err = s.patch(ctx, t, t.object, metav1.ApplyOptions{FieldManager: managerNameServer, Force: true})
	return err
}

// publishedCredentials returns false if the published metadata is missing, unreadable or expired.
func (s credentialStore) publishedCredentials(ctx context.Context, scope Scope) (states []regions.Credential, known bool, err error) {
	var stored *corev1.ConfigMap
	err = s.read(ctx, "get ConfigMap/"+scope.Namespace+"/"+regions.CredentialsName(scope.Deployment),
		func(ctx context.Context) (err error) {
			stored, err = s.clientset.CoreV1().ConfigMaps(scope.Namespace).Get(ctx, regions.CredentialsName(scope.Deployment),
				metav1.GetOptions{})
			return err
		})
	switch {
	case apierrors.IsNotFound(err), apierrors.IsForbidden(err):
		return nil, false, nil
	case err != nil:
		return nil, false, err
	}
	var told published
	if json.Unmarshal([]byte(stored.Data[publishedKey]), &told) != nil || scope.Authority.Now().Sub(told.Seen) > publishedFor {
		return nil, false, nil
	}
	return statesOf(told.Credentials, *scope.Authority, func(cluster string) string {
		return told.Credentials[cluster].due(scope.Authority.Watches[cluster], scope.Authority.Now())
	}), true, nil
}
