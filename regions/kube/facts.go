package kube

import (
	"context"
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/version"
)

// facts holds the properties of a cluster that rarely change.
type facts struct {
	version   string
	uid       string
	sandbox   bool
	namespace bool
	leaving   bool
	nodes     []corev1.Node
	nodesSeen string // empty if listing nodes is forbidden
}

type basics struct{ *connection }

func (b basics) facts(ctx context.Context, scope Scope) (facts, error) {
	var f facts
	err := together(
		func() (err error) { f.version, err = b.version(ctx); return err },
		func() (err error) { f.uid, err = b.identity(ctx); return err },
		func() (err error) { f.sandbox, err = b.sandbox(ctx); return err },
		func() (err error) { f.namespace, f.leaving, err = b.namespaceExists(ctx, scope.Namespace); return err },
		func() error { return b.nodes(ctx, &f) },
	)
	return f, err
}

// version returns a version such as v1.37.2. It requires no permissions.
func (b basics) version(ctx context.Context) (string, error) {
	var info version.Info
	err := b.read(ctx, "get the server version", func(ctx context.Context) error {
		result := b.clientset.Discovery().RESTClient().Get().AbsPath("/version").Do(ctx)
		if err := result.Error(); err != nil { // unlike the error of Raw, this includes the server's message
			return err
		}
		body, err := result.Raw()
		if err != nil {
			return err
		}
		return json.Unmarshal(body, &info)
	})
	return info.GitVersion, err
}

// identity returns the UID of namespace kube-system, which is unique and stable for the life of the cluster.
func (b basics) identity(ctx context.Context) (string, error) {
	var uid string
	err := b.read(ctx, "get Namespace/"+metav1.NamespaceSystem, func(ctx context.Context) error {
		namespace, err := b.clientset.CoreV1().Namespaces().Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{})
		if err == nil {
			uid = string(namespace.UID)
		}
		return err
	})
	return uid, err
}

// sandbox reports whether the cluster has the sandbox ConfigMap. It returns false if reading it is forbidden.
func (b basics) sandbox(ctx context.Context) (bool, error) {
	err := b.read(ctx, "get ConfigMap/"+SandboxMark, func(ctx context.Context) error {
		_, err := b.clientset.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, SandboxMark, metav1.GetOptions{})
		return err
	})
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return false, nil
	}
	return err == nil, err
}

func (b basics) namespaceExists(ctx context.Context, namespace string) (exists, leaving bool, err error) {
	err = b.read(ctx, "get Namespace/"+namespace, func(ctx context.Context) error {
		found, err := b.clientset.CoreV1().Namespaces().Get(ctx, namespace, metav1.GetOptions{})
		leaving = err == nil && found.DeletionTimestamp != nil
		return err
	})
	if apierrors.IsNotFound(err) {
		return false, false, nil
	}
	return err == nil, leaving, err
}

func (b basics) nodes(ctx context.Context, f *facts) error {
	err := b.read(ctx, "list nodes", func(ctx context.Context) error {
		list, err := b.clientset.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		if err == nil {
			f.nodes, f.nodesSeen = list.Items, list.ResourceVersion
		}
		return err
	})
	if apierrors.IsForbidden(err) {
		b.log.WarnContext(ctx, "no permission to list nodes; reading availability zones from pods only", "err", err)
		return nil
	}
	return err
}
