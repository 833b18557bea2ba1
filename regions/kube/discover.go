package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/discover"
)

// defaultClass marks a cluster's default StorageClass
// (https://kubernetes.io/docs/concepts/storage/storage-classes/#default-storageclass).
const defaultClass = "storageclass.kubernetes.io/is-default-class"

// Contexts returns the sorted context names of a kubeconfig, without connecting. An empty path selects the default loading rules, as in
// Open.
func Contexts(kubeconfig string) ([]string, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = kubeconfig
	rules.MigrationRules = nil // migration would write files
	rules.WarnIfAllMissing = false
	raw, err := rules.Load()
	source := strings.Join(rules.GetLoadingPrecedence(), ", ")
	switch gone := missingFiles(rules.GetLoadingPrecedence()); {
	case err != nil:
		return nil, fmt.Errorf("cannot read kubeconfig %s: %w", source, explainKubeconfig(err, rules.GetLoadingPrecedence()))
	case len(raw.Contexts) == 0 && len(gone) > 0:
		return nil, fmt.Errorf("cannot read kubeconfig: file not found: %s", strings.Join(gone, ", "))
	case len(raw.Contexts) == 0:
		return nil, fmt.Errorf("kubeconfig %s has no contexts", source)
	}
	return slices.Sorted(maps.Keys(raw.Contexts)), nil
}

// inspector reads a cluster's capacity and configuration, and objects that quorate did not create.
type inspector struct {
	*connection
	basics basics
}

// Discover reads what is needed to generate an initial topology: the cluster's version, UID, nodes, StorageClasses and pod addresses.
// Resources that the credentials cannot read are listed in NotLooked.
func (s inspector) Discover(ctx context.Context) (discover.Facts, error) {
	out := discover.Facts{Context: s.name}
	var seen facts
	var classes []storagev1.StorageClass
	var pods []corev1.Pod
	err := together(
		func() (err error) { out.Version, err = s.basics.version(ctx); return err },
		func() (err error) { out.UID, err = s.basics.identity(ctx); return err },
		func() (err error) { out.Sandbox, err = s.basics.sandbox(ctx); return err },
		func() error { return s.basics.nodes(ctx, &seen) },
		func() (err error) { classes, err = s.classes(ctx, &out); return err },
		func() error { pods = s.runningPods(ctx); return nil },
	)
	if err != nil {
		return discover.Facts{}, err
	}
	if seen.nodesSeen == "" {
		out.NotLooked = append(out.NotLooked, discover.Nodes)
	}
	slices.Sort(out.NotLooked)
	out.Nodes, out.Classes, out.Pods = nodeFacts(seen.nodes), classFacts(classes), podAddresses(seen.nodes, pods)
	return out, nil
}

// runningPods returns the pods of all namespaces, or nil on errors, because they are optional. It reads from the watch cache
// (resourceVersion 0) to spare large clusters.
func (s inspector) runningPods(ctx context.Context) []corev1.Pod {
	var out []corev1.Pod
	err := s.read(ctx, "list pods in all namespaces", func(ctx context.Context) error {
		list, err := s.clientset.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
		if err == nil {
			out = list.Items
		}
		return err
	})
	if err != nil {
		s.log.DebugContext(ctx, "cannot list pods, so the pod CIDRs are taken from the nodes only", "err", err)
	}
	return out
}

func (s inspector) classes(ctx context.Context, out *discover.Facts) ([]storagev1.StorageClass, error) {
	var items []storagev1.StorageClass
	err := s.read(ctx, "list storageclasses", func(ctx context.Context) error {
		list, err := s.clientset.StorageV1().StorageClasses().List(ctx, metav1.ListOptions{})
		if err == nil {
			items = list.Items
		}
		return err
	})
	if apierrors.IsForbidden(err) {
		out.NotLooked = append(out.NotLooked, discover.StorageClasses)
		return nil, nil
	}
	return items, err
}

// nodeFacts returns the nodes that are neither cordoned nor tainted for the control plane, sorted by name.
func nodeFacts(nodes []corev1.Node) []discover.Node {
	var out []discover.Node
	for _, n := range nodes {
		if n.Spec.Unschedulable || slices.ContainsFunc(n.Spec.Taints, keepsForControlPlane) {
			continue
		}
		out = append(out, discover.Node{
			Name: n.Name, Region: n.Labels[corev1.LabelTopologyRegion], Zone: n.Labels[corev1.LabelTopologyZone], PodCIDRs: podRanges(&n),
			MilliCPU: n.Status.Allocatable.Cpu().MilliValue(), Memory: n.Status.Allocatable.Memory().Value(),
		})
	}
	slices.SortFunc(out, func(a, b discover.Node) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// keepsForControlPlane follows
// https://kubernetes.io/docs/reference/labels-annotations-taints/#node-role-kubernetes-io-control-plane-taint.
func keepsForControlPlane(t corev1.Taint) bool {
	return t.Key == "node-role.kubernetes.io/control-plane" && t.Effect != corev1.TaintEffectPreferNoSchedule
}

func classFacts(classes []storagev1.StorageClass) []discover.Class {
	var out []discover.Class
	for _, class := range classes {
		out = append(out, discover.Class{
			Name: class.Name, Default: class.Annotations[defaultClass] == "true",
			Immediate: class.VolumeBindingMode == nil || *class.VolumeBindingMode == storagev1.VolumeBindingImmediate,
			Disk:      regions.DiskOf(class.Provisioner, class.Parameters),
		})
	}
	slices.SortFunc(out, func(a, b discover.Class) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// Brief summarises why a cluster could not be read. Unlike the error itself, the text has no addresses or times, so it is stable across
// retries.
func Brief(err error) string {
	var refused *Forbidden
	var silent *Unreachable
	switch {
	case errors.As(err, &refused):
		return "access denied"
	case errors.As(err, &silent):
		return "unreachable"
	}
	return "request failed"
}
