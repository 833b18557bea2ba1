package kube

import (
	"context"
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/version"
)

// facts identify a cluster, and hardly ever change.
type facts struct {
	version   string
	uid       string
	sandbox   bool
	namespace bool
	leaving   bool // the namespace is being deleted
	nodes     []corev1.Node
	nodesSeen string // the list's resourceVersion; empty: nodes may not be listed
}

// basics reads what identifies a cluster.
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

// version is the API server's version, such as v1.37.2. Everybody may read it.
func (b basics) version(ctx context.Context) (string, error) {
	var info version.Info
	err := b.read(ctx, "get the server version", func(ctx context.Context) error {
		result := b.clientset.Discovery().RESTClient().Get().AbsPath("/version").Do(ctx)
		if err := result.Error(); err != nil { // unlike Raw's, it says what the server said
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

// identity returns the UID of kube-system: no two clusters share it, and it lasts as long as the cluster.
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

// sandbox tells whether the cluster is marked as a sandbox; false if the mark may not be read.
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

// namespaceExists tells whether the namespace exists, and whether it is being deleted.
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
