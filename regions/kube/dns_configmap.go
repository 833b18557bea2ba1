package kube

import (
	"context"
	"fmt"
	"maps"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// systemNamespace is the namespace of the cluster DNS.
const systemNamespace = "kube-system"

// clusterDNSService is the name of the cluster DNS Service, regardless of the implementation (kubernetes.io, "DNS for Services and
// Pods").
const clusterDNSService = "kube-dns"

// ConfigMap is a snapshot of a ConfigMap that quorate does not own, for read-modify-write updates.
type ConfigMap struct {
	Namespace, Name   string
	Exists            bool
	Labels            map[string]string
	Annotations, Data map[string]string
	live              *corev1.ConfigMap
}

// String returns kind, namespace and name.
func (m ConfigMap) String() string { return "ConfigMap " + m.Namespace + "/" + m.Name }

// clusterDNSClient inspects and configures the cluster DNS.
type clusterDNSClient struct{ *connection }

// ReadSystemConfigMap reads a ConfigMap in kube-system. Exists is false if it does not exist.
func (d clusterDNSClient) ReadSystemConfigMap(ctx context.Context, name string) (ConfigMap, error) {
	return d.ReadConfigMap(ctx, systemNamespace, name)
}

// ReadOperatorConfigMap reads the CoreDNS configuration that OpenShift's DNS operator writes. Exists is false if it does not exist.
func (d clusterDNSClient) ReadOperatorConfigMap(ctx context.Context) (ConfigMap, error) {
	return d.ReadConfigMap(ctx, "openshift-dns", "dns-default")
}

// ReadConfigMap reads a ConfigMap. Exists is false if it does not exist.
func (d clusterDNSClient) ReadConfigMap(ctx context.Context, namespace, name string) (ConfigMap, error) {
	out := ConfigMap{Namespace: namespace, Name: name}
	err := d.doRead(ctx, "get ConfigMap/"+namespace+"/"+name, func(ctx context.Context) (err error) {
		out.live, err = d.clientset.CoreV1().ConfigMaps(namespace).Get(ctx, name, metav1.GetOptions{})
		return err
	})
	switch {
	case apierrors.IsNotFound(err):
		out.live = nil
		return out, nil
	case err != nil:
		return ConfigMap{}, err
	}
	out.Exists, out.Labels, out.Annotations, out.Data = true, out.live.Labels, out.live.Annotations, out.live.Data
	return out, nil
}

// WriteConfigMap replaces a ConfigMap's data and annotations, and preserves everything else. If the ConfigMap was modified or created
// since it was read, it returns an ObjectChangedError.
func (d clusterDNSClient) WriteConfigMap(ctx context.Context, m ConfigMap, data, annotations map[string]string) error {
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: m.Namespace, Name: m.Name}}
	if m.live != nil {
		object = m.live.DeepCopy()
	}
	object.Data = maps.Clone(data)
	object.Annotations = maps.Clone(annotations)
	configMaps := d.clientset.CoreV1().ConfigMaps(m.Namespace)
	err := d.doRequest(ctx, fmt.Sprintf("write ConfigMap/%s/%s", m.Namespace, m.Name), func(ctx context.Context) (err error) {
		if m.live == nil {
			_, err = configMaps.Create(ctx, object, metav1.CreateOptions{FieldManager: ManagerQuorate})
			return err
		}
		_, err = configMaps.Update(ctx, object, metav1.UpdateOptions{FieldManager: ManagerQuorate})
		return err
	})
	if apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) {
		ref := regions.ObjectRef{APIVersion: "v1", Kind: "ConfigMap", Namespace: m.Namespace, Name: m.Name}
		return &ObjectChangedError{Cluster: d.name, Object: ref, Err: err}
	}
	return err
}

// DNSAddresses returns the IPs of the cluster DNS Service and its load balancers, or nil if the Service does not exist.
func (d clusterDNSClient) DNSAddresses(ctx context.Context) ([]netip.Addr, error) {
	service, err := getObject(ctx, d.connection, "Service", d.clientset.CoreV1().Services, systemNamespace, clusterDNSService)
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, err
	}
	candidates := append([]string{service.Spec.ClusterIP}, service.Spec.ClusterIPs...)
	candidates = append(candidates, service.Spec.ExternalIPs...)
	for _, ingress := range service.Status.LoadBalancer.Ingress {
		candidates = append(candidates, ingress.IP)
	}
	var out []netip.Addr
	seen := map[netip.Addr]bool{}
	for _, text := range candidates {
		if ip, err := netip.ParseAddr(text); err == nil && !seen[ip] { // skips "None" and load balancers that have only a hostname
			seen[ip] = true
			out = append(out, ip)
		}
	}
	return out, nil
}
