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
	// managerNameServer is the field manager of the DNS server's state in the credentials Secret. Credentials are applied as
	// ManagerQuorate, so neither apply removes the other's keys.
	managerNameServer = "quorate-dns"
	// maxSharedState is half of a Secret's size limit. The rest is for the credentials.
	maxSharedState = 512 << 10
)

// SharedState persists the state of a cluster's DNS server for new pods. It is stored in the credentials Secret, which all DNS server
// pods mount and can patch.
type SharedState struct {
	own   *Cluster
	file  string
	scope Scope
}

// NewSharedState returns the state of the local cluster, whose Secret is mounted at dir.
func NewSharedState(own *Cluster, dir, deployment, namespace string) *SharedState {
	return &SharedState{own, filepath.Join(dir, regions.CredentialsState), Scope{Deployment: deployment, Namespace: namespace}}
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
	for range storeAttempts {
		if err = s.update(ctx, edit); !errors.Is(err, ErrChanged) {
			return err
		}
	}
	return err
}

func (s *SharedState) update(ctx context.Context, edit func([]byte) ([]byte, error)) error {
	secret, err := s.own.credentialsSecret(ctx, s.scope)
	if err != nil || secret.ResourceVersion == "" {
		return err
	}
	present := secret.Data[regions.CredentialsState]
	data, err := edit(present)
	if err != nil || data == nil {
		return err
	}
	if len(data) <= maxSharedState {
		return s.put(ctx, secret.ResourceVersion, data)
	}
	err = fmt.Errorf("cluster %s: the shared DNS state (%d bytes) exceeds the limit of %d bytes for Secret/%s/%s", s.own.name,
		len(data), maxSharedState, s.scope.Namespace, secret.Name)
	if len(present) > 0 { // clear the old state, which would otherwise be served while stale
		err = errors.Join(err, s.put(ctx, secret.ResourceVersion, []byte{}))
	}
	return err
}

// put returns ErrChanged if the Secret is no longer at version.
func (s *SharedState) put(ctx context.Context, version string, data []byte) error {
	t, err := s.own.target(ctx, map[string]any{
		"apiVersion": "v1", "kind": "Secret", "data": map[string]any{regions.CredentialsState: data}, "metadata": map[string]any{
			"name": regions.CredentialsName(s.scope.Deployment), "namespace": s.scope.Namespace, "resourceVersion": version,
			"annotations": map[string]any{ownAccountsAnnotation: "true"},
		},
	}, "")
	if err != nil {
		return err
	}
	_, err = s.own.patch(ctx, t, t.object, metav1.ApplyOptions{FieldManager: managerNameServer, Force: true})
	return s.own.conflict(t.ref, err)
}
