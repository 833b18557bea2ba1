package kube

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

const (
	// managerDNSServer is the field manager of the DNS server's state in the credentials Secret. Credentials are applied as
	// ManagerQuorate, so neither apply removes the other's keys.
	managerDNSServer = "quorate-dns"
	// maxSharedStateBytes is half of a Secret's size limit. The rest is for the credentials.
	maxSharedStateBytes = 512 << 10
)

// SharedState persists the state of a cluster's DNS server for new pods. It is stored in the credentials Secret, which all DNS server
// pods mount and can patch.
type SharedState struct {
	localCluster *Cluster
	file         string
	scope        Scope
}

// NewSharedState returns the state of the local cluster, whose Secret is mounted at dir.
func NewSharedState(localCluster *Cluster, dir, deployment, namespace string) *SharedState {
	return &SharedState{localCluster, filepath.Join(dir, regions.CredentialsStateKey), Scope{Deployment: deployment, Namespace: namespace}}
}

// Load reads the mounted state, so that a starting pod does not depend on the API server.
func (s *SharedState) Load(context.Context) ([]byte, error) {
	data, err := os.ReadFile(s.file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// Update passes the current state to edit and writes the result, unless that is nil. It does nothing if the Secret does not exist,
// because no other cluster can be watched then.
func (s *SharedState) Update(ctx context.Context, edit func([]byte) ([]byte, error)) (err error) {
	for range maxSecretWriteAttempts {
		if err = s.updateOnce(ctx, edit); !errors.Is(err, ErrObjectChanged) {
			return err
		}
	}
	return err
}

func (s *SharedState) updateOnce(ctx context.Context, edit func([]byte) ([]byte, error)) error {
	secret, err := s.localCluster.getCredentialsSecret(ctx, s.scope)
	if err != nil || secret.ResourceVersion == "" {
		return err
	}
	current := secret.Data[regions.CredentialsStateKey]
	data, err := edit(current)
	if err != nil || data == nil {
		return err
	}
	if len(data) <= maxSharedStateBytes {
		return s.applyStateKey(ctx, secret.ResourceVersion, data)
	}
	err = fmt.Errorf("cluster %s: the shared DNS state (%d bytes) exceeds the limit of %d bytes for Secret/%s/%s", s.localCluster.name,
		len(data), maxSharedStateBytes, s.scope.Namespace, secret.Name)
	if len(current) > 0 { // clear the old state, which would otherwise be served while stale
		err = errors.Join(err, s.applyStateKey(ctx, secret.ResourceVersion, []byte{}))
	}
	return err
}

// applyStateKey returns ErrObjectChanged if the Secret is no longer at version.
func (s *SharedState) applyStateKey(ctx context.Context, version string, data []byte) error {
	t, err := s.localCluster.resolveObject(ctx, map[string]any{
		"apiVersion": "v1", "kind": "Secret", "data": map[string]any{regions.CredentialsStateKey: data}, "metadata": map[string]any{
			"name": regions.CredentialsSecretName(s.scope.Deployment), "namespace": s.scope.Namespace, "resourceVersion": version,
			"annotations": map[string]any{annotationPerClusterAccounts: "true"},
		},
	}, "")
	if err != nil {
		return err
	}
	_, err = s.localCluster.serverSideApply(ctx, t, t.object, metav1.ApplyOptions{FieldManager: managerDNSServer, Force: true})
	return s.localCluster.classifyConflict(t.ref, err)
}
