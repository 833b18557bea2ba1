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

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/discover"
)

// annotationDefaultStorageClass marks a cluster's default StorageClass
// (https://kubernetes.io/docs/concepts/storage/storage-classes/#default-storageclass).
const annotationDefaultStorageClass = "storageclass.kubernetes.io/is-default-class"

// Contexts returns the sorted context names of a kubeconfig, without connecting. An empty path selects the default loading rules, as in
// Open.
func Contexts(kubeconfig string) ([]string, error) {
	raw, source, err := loadKubeconfig(kubeconfig)
	switch {
	case err != nil:
		return nil, err
	case len(raw.Contexts) == 0:
		return nil, fmt.Errorf("kubeconfig %s has no contexts", source)
	}
	return slices.Sorted(maps.Keys(raw.Contexts)), nil
}

// clusterInspector reads a cluster's capacity and configuration, and objects that quorate did not create.
type clusterInspector struct {
	*connection
	info clusterInfoReader
}

// Discover reads what is needed to generate an initial topology: the cluster's version, UID, platform, nodes, StorageClasses and
// addresses. Resources that the credentials cannot read are listed in Forbidden.
func (s clusterInspector) Discover(ctx context.Context) (discover.Facts, error) {
	out := discover.Facts{Context: s.name, Kubeconfig: s.describeKubeconfigEntry()}
	var info clusterInfo
	var classes []storagev1.StorageClass
	var pods []corev1.Pod
	err := runConcurrently(
		func() (err error) { out.Version, err = s.info.serverVersion(ctx); return err },
		func() (err error) { out.UID, err = s.info.clusterUID(ctx); return err },
		func() (err error) { out.Sandbox, err = s.info.isSandbox(ctx); return err },
		func() error { return s.info.listNodesInto(ctx, &info) },
		func() (err error) { classes, err = s.listStorageClasses(ctx, &out); return err },
		func() error { pods = s.listAllPods(ctx); return nil },
		func() error { out.APIEndpoints = s.readAPIServerEndpoints(ctx); return nil },
		func() (err error) { out.Autoscaler, err = s.detectNodeAutoscaler(ctx); return err },
		func() (err error) {
			if out.Platform, err = s.readPlatform(ctx); out.Platform.OpenShift {
				out.ConfiguredPodCIDRs = s.readOpenShiftPodCIDRs(ctx)
			}
			return err
		},
	)
	if err != nil {
		return discover.Facts{}, err
	}
	if info.nodesResourceVersion == "" {
		out.Forbidden = append(out.Forbidden, discover.Nodes)
	}
	slices.Sort(out.Forbidden)
	out.SizesNodesForPods = slices.ContainsFunc(autoscalerAPIGroups(), func(known [2]string) bool { return known[1] == out.Autoscaler })
	out.Nodes, out.Classes, out.Pods = toDiscoveredNodes(info.nodes), toDiscoveredClasses(classes), podAddresses(info.nodes, pods)
	return out, nil
}

// listAllPods returns the pods of all namespaces, or nil on errors, because they are optional. It reads from the watch cache
// (resourceVersion 0) to spare large clusters.
func (s clusterInspector) listAllPods(ctx context.Context) []corev1.Pod {
	var out []corev1.Pod
	err := s.doRead(ctx, "list pods in all namespaces", func(ctx context.Context) error {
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

func (s clusterInspector) listStorageClasses(ctx context.Context, out *discover.Facts) ([]storagev1.StorageClass, error) {
	var items []storagev1.StorageClass
	err := s.doRead(ctx, "list storageclasses", func(ctx context.Context) error {
		list, err := s.clientset.StorageV1().StorageClasses().List(ctx, metav1.ListOptions{})
		if err == nil {
			items = list.Items
		}
		return err
	})
	if apierrors.IsForbidden(err) {
		out.Forbidden = append(out.Forbidden, discover.StorageClasses)
		return nil, nil
	}
	return items, err
}

// toDiscoveredNodes returns the nodes that are neither cordoned nor tainted for the control plane, sorted by name.
func toDiscoveredNodes(nodes []corev1.Node) []discover.Node {
	var out []discover.Node
	for _, n := range nodes {
		if n.Spec.Unschedulable || slices.ContainsFunc(n.Spec.Taints, isControlPlaneTaint) {
			continue
		}
		out = append(out, discover.Node{
			Name: n.Name, Region: n.Labels[corev1.LabelTopologyRegion], Zone: n.Labels[corev1.LabelTopologyZone],
			PodCIDRs: nodePodCIDRs(&n), ProviderID: n.Spec.ProviderID, Tainted: slices.ContainsFunc(n.Spec.Taints, isReservingTaint),
			DiskTypes: attachableDiskTypes(n.Labels), Windows: n.Labels[corev1.LabelOSStable] == string(corev1.Windows),
			MilliCPU: n.Status.Allocatable.Cpu().MilliValue(), Memory: n.Status.Allocatable.Memory().Value(),
		})
	}
	slices.SortFunc(out, func(a, b discover.Node) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// isControlPlaneTaint follows
// https://kubernetes.io/docs/reference/labels-annotations-taints/#node-role-kubernetes-io-control-plane-taint.
func isControlPlaneTaint(t corev1.Taint) bool {
	return t.Key == "node-role.kubernetes.io/control-plane" && t.Effect != corev1.TaintEffectPreferNoSchedule
}

// attachableDiskTypes reads the labels that GKE's CSI driver documents (docs/kubernetes/user-guides/dynamic-volumes.md).
func attachableDiskTypes(labels map[string]string) []string {
	var out []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if disk, found := strings.CutPrefix(key, "disk-type.gke.io/"); found && labels[key] == "true" {
			out = append(out, disk)
		}
	}
	return out
}

// isReservingTaint ignores the temporary taints for a node's conditions and initialisation.
func isReservingTaint(t corev1.Taint) bool {
	isTemporary := strings.HasPrefix(t.Key, "node.kubernetes.io/") || strings.HasPrefix(t.Key, "node.cloudprovider.kubernetes.io/")
	return t.Effect != corev1.TaintEffectPreferNoSchedule && !isTemporary
}

func toDiscoveredClasses(classes []storagev1.StorageClass) []discover.Class {
	var out []discover.Class
	for _, class := range classes {
		out = append(out, discover.Class{
			Name: class.Name, Default: class.Annotations[annotationDefaultStorageClass] == "true",
			Immediate:   class.VolumeBindingMode == nil || *class.VolumeBindingMode == storagev1.VolumeBindingImmediate,
			Disk:        regions.CloudDiskType(class.Provisioner, class.Parameters),
			Provisioner: class.Provisioner, MinSize: regions.MinVolumeSize(class.Provisioner, class.Parameters),
		})
	}
	slices.SortFunc(out, func(a, b discover.Class) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// ShortErrorReason summarises why a cluster could not be read. Unlike the error itself, the text has no addresses or times, so it is
// stable across retries.
func ShortErrorReason(err error) string {
	var forbidden *Forbidden
	var unreachable *Unreachable
	switch {
	case errors.As(err, &forbidden):
		return "access denied"
	case errors.As(err, &unreachable):
		return "unreachable"
	}
	return "request failed"
}
