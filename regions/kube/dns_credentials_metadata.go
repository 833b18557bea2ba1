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
	// publishedMetadataKey holds the token metadata in a ConfigMap with the same name as the credentials Secret.
	publishedMetadataKey = "credentials.json"
	// metadataRepublishInterval is how often the DNS server pods republish unchanged metadata. It expires after publishedMetadataMaxAge,
	// because an older quorate may have changed the Secret without publishing.
	metadataRepublishInterval = time.Hour
	publishedMetadataMaxAge   = 3 * metadataRepublishInterval
)

// publishedTokenMetadata describes a cluster's credentials without tokens or addresses.
type publishedTokenMetadata struct {
	Seen        time.Time                `json:"seen"` // when the Secret was read
	Credentials map[string]tokenMetadata `json:"credentials"`
}

// publishTokenMetadata writes the ConfigMap, for users who cannot read the Secret.
func (s credentialStore) publishTokenMetadata(ctx context.Context, scope Scope, current *credentialSet, now time.Time) error {
	data, err := json.Marshal(publishedTokenMetadata{Seen: now.UTC().Truncate(time.Second), Credentials: current.metadata})
	if err != nil {
		return fmt.Errorf("cluster %s: cannot encode credential metadata: %w", s.name, err)
	}
	metadata := map[string]any{"name": scope.credentialsConfigMap(), "namespace": scope.Namespace}
	if !scope.isInOverlay() { // its ConfigMap is part of the overlay
		metadata["labels"] = scope.serverLabels()
	}
	t, err := s.resolveObject(ctx, map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap", "data": map[string]any{publishedMetadataKey: string(data)}, "metadata": metadata,
	}, "")
	if err != nil {
		return err
	}
	_, err = s.serverSideApply(ctx, t, t.object, metav1.ApplyOptions{FieldManager: managerDNSServer, Force: true})
	return err
}

// credentialStatesFromConfigMap returns false if the published metadata is missing, unreadable or expired.
func (s credentialStore) credentialStatesFromConfigMap(ctx context.Context, scope Scope) (all []regions.Credential, known bool, err error) {
	var stored *corev1.ConfigMap
	err = s.doRead(ctx, "get ConfigMap/"+scope.Namespace+"/"+scope.credentialsConfigMap(),
		func(ctx context.Context) (err error) {
			stored, err = s.clientset.CoreV1().ConfigMaps(scope.Namespace).Get(ctx, scope.credentialsConfigMap(),
				metav1.GetOptions{})
			return err
		})
	switch {
	case apierrors.IsNotFound(err), apierrors.IsForbidden(err):
		return nil, false, nil
	case err != nil:
		return nil, false, err
	}
	var metadata publishedTokenMetadata
	if json.Unmarshal([]byte(stored.Data[publishedMetadataKey]), &metadata) != nil ||
		scope.DNSServer.Now().Sub(metadata.Seen) > publishedMetadataMaxAge {
		return nil, false, nil
	}
	return metadata.credentialStates(*scope.DNSServer), true, nil
}

func (m publishedTokenMetadata) credentialStates(scope DNSServerScope) []regions.Credential {
	return credentialStatesFromMetadata(m.Credentials, scope, func(cluster string) string {
		return m.Credentials[cluster].renewalReason(scope.Watches[cluster], scope.Now())
	})
}
