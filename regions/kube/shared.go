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
	// managerNameServer owns only what the name server knows, in the Secret of its credentials. A run and a renewal, which
	// apply the credentials as ManagerQuorate, do not take that away, and it does not take away the credentials.
	managerNameServer = "quorate-dns"
	// maxSharedState is half of what a Secret may contain; the rest is for the credentials.
	maxSharedState = 512 << 10
)

// SharedState keeps what the name server of one cluster knows where a new pod of it has it at hand: in the Secret of its
// credentials, which is mounted into all of its pods, and which they may read and patch.
type SharedState struct {
	own   *Cluster
	file  string
	scope Scope
}

// NewSharedState needs the own cluster, and the directory where the Secret is mounted.
func NewSharedState(own *Cluster, dir, deployment, namespace string) *SharedState {
	return &SharedState{own, filepath.Join(dir, regions.CredentialsState), Scope{Deployment: deployment, Namespace: namespace}}
}

// Load reads the state as it was mounted: a pod that starts needs no API server for it.
func (s *SharedState) Load(context.Context) ([]byte, error) {
	data, err := os.ReadFile(s.file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// Update gives edit what the Secret contains now, and writes what edit returns; nil changes nothing. Without a Secret there
// are no ways into other clusters either, and nothing to keep.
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
	if len(present) > 0 { // it would grow old there, and still be used for answers
		err = errors.Join(err, s.put(ctx, secret.ResourceVersion, []byte{}))
	}
	return err
}

// put writes the one key, unless the Secret has changed since (ErrChanged).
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
