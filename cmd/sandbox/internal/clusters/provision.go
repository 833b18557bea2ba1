package clusters

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// MarkerConfigMapName is the ConfigMap in kube-system that quorate uses to detect a sandbox. It contains the names of the sandbox and the
// cluster.
const MarkerConfigMapName = "quorate-sandbox"

const fieldManager = "quorate-sandbox"

const readinessPollInterval = 50 * time.Millisecond

// provisionCluster applies the cluster's initial objects and waits until pods can run. It is idempotent.
func provisionCluster(ctx context.Context, client kubernetes.Interface, sandbox string, cluster state.Cluster) error {
	objects, err := initialClusterObjects(sandbox, cluster)
	if err != nil {
		return err
	}
	for _, object := range objects {
		if err := serverSideApply(ctx, client, object); err != nil {
			return err
		}
	}
	if err := waitForNodesAndServiceAccount(ctx, client, cluster); err != nil {
		return err
	}
	return waitForControllerManager(ctx, client, cluster.Name)
}

func initialClusterObjects(sandbox string, cluster state.Cluster) ([]runtime.Object, error) {
	objects := []runtime.Object{
		newStorageClass("standard", true),
		newStorageClass("fast-ssd", false),
		&corev1.ConfigMap{
			TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
			ObjectMeta: metav1.ObjectMeta{Name: MarkerConfigMapName, Namespace: metav1.NamespaceSystem},
			Data:       map[string]string{"sandbox": sandbox, "cluster": cluster.Name},
		},
	}
	dnsService, err := newKubeDNSService(cluster)
	if err != nil {
		return nil, err
	}
	objects = append(objects, dnsService)
	prefix, err := netip.ParsePrefix(cluster.NodeCIDR)
	if err != nil {
		return nil, fmt.Errorf("parse the node CIDR of cluster %s: %w", cluster.Name, err)
	}
	address := prefix.Addr()
	for _, zone := range cluster.Zones {
		for n := range cluster.NodesPerZone {
			address = address.Next()
			objects = append(objects, newSimulatedNode(cluster, zone, n, address))
		}
	}
	return objects, nil
}

// newSimulatedNode returns a Node without status; the simulator sets the status.
func newSimulatedNode(cluster state.Cluster, zone string, n int, address netip.Addr) *corev1.Node {
	name := fmt.Sprintf("%s-%s-%d", cluster.Name, zone, n)
	return &corev1.Node{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"},
		ObjectMeta: metav1.ObjectMeta{
			Name: name,
			Labels: map[string]string{
				corev1.LabelTopologyRegion:     cluster.Region,
				corev1.LabelTopologyZone:       zone,
				corev1.LabelHostname:           name,
				corev1.LabelOSStable:           "linux",
				corev1.LabelArchStable:         "amd64",
				corev1.LabelInstanceTypeStable: "sandbox",
			},
			Annotations: map[string]string{state.AnnotationNodeInternalIP: address.String()},
		},
		Spec: corev1.NodeSpec{PodCIDR: cluster.PodCIDR, PodCIDRs: []string{cluster.PodCIDR}}, // all nodes share the cluster's pod CIDR
	}
}

// newKubeDNSService returns the kube-dns Service at the tenth Service IP, as in kubeadm. It has no endpoints.
func newKubeDNSService(cluster state.Cluster) (*corev1.Service, error) {
	prefix, err := netip.ParsePrefix(cluster.ServiceCIDR)
	if err != nil {
		return nil, fmt.Errorf("parse the Service CIDR of cluster %s: %w", cluster.Name, err)
	}
	address := prefix.Addr()
	for range 10 {
		address = address.Next()
	}
	return &corev1.Service{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: metav1.ObjectMeta{
			Name: "kube-dns", Namespace: metav1.NamespaceSystem, Labels: map[string]string{"k8s-app": "kube-dns"},
		},
		Spec: corev1.ServiceSpec{
			ClusterIP: address.String(), Selector: map[string]string{"k8s-app": "kube-dns"}, Ports: []corev1.ServicePort{
				{Name: "dns", Port: 53, Protocol: corev1.ProtocolUDP}, {Name: "dns-tcp", Port: 53, Protocol: corev1.ProtocolTCP},
			},
		},
	}, nil
}

// newStorageClass returns a class whose volumes the simulator provisions in the zone of the pod's node.
func newStorageClass(name string, isDefault bool) *storagev1.StorageClass {
	class := &storagev1.StorageClass{
		TypeMeta:             metav1.TypeMeta{APIVersion: "storage.k8s.io/v1", Kind: "StorageClass"},
		ObjectMeta:           metav1.ObjectMeta{Name: name},
		Provisioner:          state.ProvisionerName,
		ReclaimPolicy:        new(corev1.PersistentVolumeReclaimDelete),
		VolumeBindingMode:    new(storagev1.VolumeBindingWaitForFirstConsumer),
		AllowVolumeExpansion: new(true), // the simulator expands volumes online
	}
	if isDefault {
		class.Annotations = map[string]string{"storageclass.kubernetes.io/is-default-class": "true"}
	}
	return class
}

func serverSideApply(ctx context.Context, client kubernetes.Interface, object runtime.Object) error {
	body, err := json.Marshal(object)
	if err != nil {
		return fmt.Errorf("encode an object of the sandbox: %w", err)
	}
	force := true
	options := metav1.PatchOptions{FieldManager: fieldManager, Force: &force}
	switch o := object.(type) {
	case *corev1.Node:
		_, err = client.CoreV1().Nodes().Patch(ctx, o.Name, types.ApplyPatchType, body, options)
	case *corev1.ConfigMap:
		_, err = client.CoreV1().ConfigMaps(o.Namespace).Patch(ctx, o.Name, types.ApplyPatchType, body, options)
	case *corev1.Service:
		_, err = client.CoreV1().Services(o.Namespace).Patch(ctx, o.Name, types.ApplyPatchType, body, options)
		// An interrupted request can leave the IPAddress without its Service, and the API server takes minutes to release it.
		if apierrors.IsInvalid(err) && client.NetworkingV1().IPAddresses().Delete(ctx, o.Spec.ClusterIP, metav1.DeleteOptions{}) == nil {
			_, err = client.CoreV1().Services(o.Namespace).Patch(ctx, o.Name, types.ApplyPatchType, body, options)
		}
	case *storagev1.StorageClass:
		_, err = client.StorageV1().StorageClasses().Patch(ctx, o.Name, types.ApplyPatchType, body, options)
	default:
		err = fmt.Errorf("the sandbox cannot apply a %T", object)
	}
	if err != nil {
		return fmt.Errorf("apply %s: %w", object.GetObjectKind().GroupVersionKind().Kind, err)
	}
	return nil
}

// waitForNodesAndServiceAccount waits until all nodes are ready and pods can be admitted to the default namespace.
func waitForNodesAndServiceAccount(ctx context.Context, client kubernetes.Interface, cluster state.Cluster) error {
	missing := "a response from the API server"
	err := wait.PollUntilContextCancel(ctx, readinessPollInterval, true, func(ctx context.Context) (bool, error) {
		nodes, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		if err != nil {
			return false, nil //nolint:nilerr // retried; the timeout error names what is missing
		}
		ready := 0
		for i := range nodes.Items {
			if IsNodeReady(&nodes.Items[i]) {
				ready++
			}
		}
		if want := len(cluster.Zones) * cluster.NodesPerZone; ready < want {
			missing = fmt.Sprintf("all nodes to be Ready (%d of %d)", ready, want)
			return false, nil
		}
		missing = "the default service account"
		_, err = client.CoreV1().ServiceAccounts(metav1.NamespaceDefault).Get(ctx, "default", metav1.GetOptions{})
		return err == nil, nil
	})
	if err != nil {
		return fmt.Errorf("cluster %s is not ready: still waiting for %s: %w", cluster.Name, missing, err)
	}
	return nil
}

// rootCAConfigMapName is the ConfigMap that kube-controller-manager publishes in every namespace.
const rootCAConfigMapName = "kube-root-ca.crt"

// waitForControllerManager deletes a ConfigMap and waits for kube-controller-manager to recreate it. Existing objects prove nothing: they
// may predate a restart, and the controller manager exits if the API server does not become healthy in time.
func waitForControllerManager(ctx context.Context, client kubernetes.Interface, cluster string) error {
	configMaps := client.CoreV1().ConfigMaps(metav1.NamespaceDefault)
	if err := configMaps.Delete(ctx, rootCAConfigMapName, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete ConfigMap %s in cluster %s to check that kube-controller-manager recreates it: %w",
			rootCAConfigMapName, cluster, err)
	}
	err := wait.PollUntilContextCancel(ctx, readinessPollInterval, true, func(ctx context.Context) (bool, error) {
		_, err := configMaps.Get(ctx, rootCAConfigMapName, metav1.GetOptions{})
		return err == nil, nil
	})
	if err != nil {
		return fmt.Errorf("cluster %s is not ready: kube-controller-manager has not recreated ConfigMap %s: %w", cluster,
			rootCAConfigMapName, err)
	}
	return nil
}

// waitForScheduler creates a pod that matches no node, and waits for kube-scheduler to mark it as unschedulable.
func waitForScheduler(ctx context.Context, client kubernetes.Interface, cluster string) error {
	const name = "scheduler-check"
	pods := client.CoreV1().Pods(metav1.NamespaceDefault)
	_ = pods.Delete(ctx, name, metav1.DeleteOptions{}) // left by an interrupted command; Create fails if it remains
	_, err := pods.Create(ctx, &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: corev1.PodSpec{
			NodeSelector: map[string]string{corev1.LabelHostname: name}, Containers: []corev1.Container{{Name: name, Image: name}},
		},
	}, metav1.CreateOptions{})
	if err == nil {
		err = wait.PollUntilContextCancel(ctx, readinessPollInterval, true, func(ctx context.Context) (bool, error) {
			pod, err := pods.Get(ctx, name, metav1.GetOptions{})
			return err == nil && len(pod.Status.Conditions) > 0, nil
		})
	}
	if err != nil {
		return fmt.Errorf("cluster %s is not ready: kube-scheduler has not processed pod %s: %w", cluster, name, err)
	}
	return pods.Delete(ctx, name, metav1.DeleteOptions{})
}

// IsNodeReady reports whether the node is Ready and has no not-ready or unreachable taint.
func IsNodeReady(node *corev1.Node) bool {
	for _, taint := range node.Spec.Taints {
		if taint.Key == corev1.TaintNodeNotReady || taint.Key == corev1.TaintNodeUnreachable {
			return false
		}
	}
	for _, condition := range node.Status.Conditions {
		if condition.Type == corev1.NodeReady {
			return condition.Status == corev1.ConditionTrue
		}
	}
	return false
}
