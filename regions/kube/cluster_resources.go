package kube

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	quantity "k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Names of resources that could not be listed, for [regions.ClusterResources.Forbidden].
const (
	resourceNameNodes          = "nodes"
	resourceNameAllPods        = "pods of all namespaces"
	resourceNameStorageClasses = "storage classes"
	resourceNameQuotas         = "quotas"
	resourceNameLimitRanges    = "limit ranges"
)

// ReadResources concurrently reads the capacity and limits that the cluster offers a deployment. Forbidden resources are listed in
// Forbidden. now is the local clock, for measuring skew.
func (s clusterInspector) ReadResources(ctx context.Context, namespace string, now func() time.Time) (regions.ClusterResources, error) {
	resources := regions.ClusterResources{Cluster: s.name}
	var nodes corev1.NodeList
	var pods corev1.PodList
	var classes storagev1.StorageClassList
	var quotas corev1.ResourceQuotaList
	var limits corev1.LimitRangeList
	core := s.clientset.CoreV1()
	forbidden := make([]string, 5)
	err := runConcurrently(
		func() (err error) {
			resources.ServerVersion, resources.Clock, resources.ClockError, err = s.measureClockSkew(ctx, now)
			return err
		},
		func() error {
			return listIfPermitted(ctx, s.connection, resourceNameNodes, &forbidden[0], &nodes, core.Nodes().List)
		},
		func() error {
			return listIfPermitted(ctx, s.connection, resourceNameAllPods, &forbidden[1], &pods, core.Pods(metav1.NamespaceAll).List)
		},
		func() error {
			return listIfPermitted(ctx, s.connection, resourceNameStorageClasses, &forbidden[2], &classes,
				s.clientset.StorageV1().StorageClasses().List)
		},
		func() error {
			return listIfPermitted(ctx, s.connection, resourceNameQuotas, &forbidden[3], &quotas, core.ResourceQuotas(namespace).List)
		},
		func() error {
			return listIfPermitted(ctx, s.connection, resourceNameLimitRanges, &forbidden[4], &limits, core.LimitRanges(namespace).List)
		},
		func() (err error) { resources.Scaler, err = s.detectNodeAutoscaler(ctx); return err },
		func() (err error) { resources.Platform, err = s.readPlatform(ctx); return err },
	)
	resources.Nodes, resources.StorageClasses = freeNodeCapacity(nodes.Items, pods.Items), toStorageClasses(classes.Items)
	resources.Pods, resources.ClassZones = podAddresses(nodes.Items, pods.Items), allowedZonesByClass(classes.Items)
	resources.Quotas, resources.Limits = toQuotas(quotas.Items), toContainerLimits(limits.Items)
	resources.Forbidden = slices.DeleteFunc(forbidden, func(what string) bool { return what == "" })
	slices.Sort(resources.Forbidden)
	return resources, err
}

// listIfPermitted lists a resource. If that is forbidden, it stores the resource's name in forbidden instead of failing.
func listIfPermitted[T any](
	ctx context.Context, c *connection, what string, forbidden *string, into *T, list func(context.Context, metav1.ListOptions) (*T, error),
) error {
	err := c.doRead(ctx, "list "+what, func(ctx context.Context) error {
		out, err := list(ctx, metav1.ListOptions{})
		if err == nil {
			*into = *out
		}
		return err
	})
	if apierrors.IsForbidden(err) {
		*forbidden = what
		return nil
	}
	return err
}

// measureClockSkew also returns the server version. It reads the server's time from the Date header (RFC 9110 section 6.6.1), so the
// uncertainty is half a second plus half the round trip.
func (s clusterInspector) measureClockSkew(ctx context.Context, now func() time.Time) (version string, skew, uncertainty time.Duration,
	err error,
) {
	if version, err = s.info.serverVersion(ctx); err != nil {
		return "", 0, 0, err // on success, the connection is established before the measurement
	}
	address, _, err := rest.DefaultServerUrlFor(s.config)
	if err != nil {
		return version, 0, 0, fmt.Errorf("cluster %s: cannot parse the API server address: %w", s.name, err)
	}
	err = s.doRead(ctx, "read the API server's clock", func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.JoinPath("version").String(), nil)
		if err != nil {
			return err
		}
		before := now()
		response, err := s.http.Do(request)
		if err != nil {
			return err
		}
		after := now()
		_, _ = io.Copy(io.Discard, response.Body) // drain the body so that the connection is reused
		if err := response.Body.Close(); err != nil {
			return err
		}
		date, err := http.ParseTime(response.Header.Get("Date"))
		if err != nil {
			return fmt.Errorf("cannot parse the Date response header: %w", err)
		}
		trip := after.Sub(before)
		skew, uncertainty = date.Add(time.Second/2).Sub(before.Add(trip/2)), time.Second/2+trip/2
		return nil
	})
	return version, skew, uncertainty, err
}

func toStorageClasses(items []storagev1.StorageClass) []regions.StorageClass {
	var out []regions.StorageClass
	defaultClass := defaultStorageClass(items)
	for _, s := range items {
		out = append(out, regions.StorageClass{
			Name: s.Name, Provisioner: s.Provisioner, Disk: regions.CloudDiskType(s.Provisioner, s.Parameters),
			MinSize: regions.MinVolumeSize(s.Provisioner, s.Parameters), Default: s.Name == defaultClass,
			Expandable:  s.AllowVolumeExpansion != nil && *s.AllowVolumeExpansion,
			LateBinding: s.VolumeBindingMode != nil && *s.VolumeBindingMode == storagev1.VolumeBindingWaitForFirstConsumer,
		})
	}
	slices.SortFunc(out, func(a, b regions.StorageClass) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// defaultStorageClass returns the class that a PVC without one gets, or "". Of several defaults, that is the newest
// (https://kubernetes.io/docs/concepts/storage/storage-classes/#default-storageclass).
func defaultStorageClass(items []storagev1.StorageClass) string {
	defaults := lists.Filter(items, func(s storagev1.StorageClass) bool {
		return s.Annotations[annotationDefaultStorageClass] == "true" ||
			s.Annotations["storageclass.beta.kubernetes.io/is-default-class"] == "true"
	})
	if len(defaults) == 0 {
		return ""
	}
	return slices.MinFunc(defaults, func(a, b storagev1.StorageClass) int {
		return cmp.Or(b.CreationTimestamp.Compare(a.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	}).Name
}

// allowedZonesByClass omits a class that allows any zone. Drivers have their own zone labels, such as topology.gke.io/zone.
func allowedZonesByClass(items []storagev1.StorageClass) map[string][]string {
	out := map[string][]string{}
	for _, s := range items {
		for _, term := range s.AllowedTopologies { // they are alternatives
			at := slices.IndexFunc(term.MatchLabelExpressions, func(e corev1.TopologySelectorLabelRequirement) bool {
				return strings.HasSuffix(e.Key, "/zone")
			})
			if at < 0 {
				delete(out, s.Name)
				break
			}
			out[s.Name] = lists.SortedUnique(append(out[s.Name], term.MatchLabelExpressions[at].Values...))
		}
	}
	return out
}

// freeNodeCapacity returns the unrequested resources of each schedulable node.
func freeNodeCapacity(nodes []corev1.Node, pods []corev1.Pod) []regions.NodeHeadroom {
	used := map[string]*regions.NodeHeadroom{}
	for i := range pods {
		p := &pods[i]
		if p.Spec.NodeName == "" || p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed {
			continue
		}
		t := used[p.Spec.NodeName]
		if t == nil {
			t = &regions.NodeHeadroom{}
			used[p.Spec.NodeName] = t
		}
		cpu, memory := podResourceRequests(p)
		t.CPU, t.Memory, t.Pods = t.CPU+cpu, t.Memory+memory, t.Pods+1
	}
	var out []regions.NodeHeadroom
	for i := range nodes {
		n := &nodes[i]
		if !isNodeSchedulable(n) {
			continue
		}
		free := regions.NodeHeadroom{
			Name: n.Name, Zone: n.Labels[corev1.LabelTopologyZone], PodCIDRs: n.Spec.PodCIDRs,
			CPU: n.Status.Allocatable.Cpu().MilliValue(), Memory: n.Status.Allocatable.Memory().Value(),
			Pods:   n.Status.Allocatable.Pods().Value(),
			Labels: n.Labels, Taints: hardTaints(n), Addresses: toNodeAddresses(n),
		}
		if t := used[n.Name]; t != nil {
			free.CPU, free.Memory, free.Pods = free.CPU-t.CPU, free.Memory-t.Memory, free.Pods-t.Pods
		}
		out = append(out, free)
	}
	slices.SortFunc(out, func(a, b regions.NodeHeadroom) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// isNodeSchedulable reports whether a node is ready and not cordoned.
func isNodeSchedulable(n *corev1.Node) bool {
	return !n.Spec.Unschedulable && isNodeReady(n)
}

func isNodeReady(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// hardTaints returns the NoSchedule and NoExecute taints.
func hardTaints(n *corev1.Node) []regions.Taint {
	var out []regions.Taint
	for _, t := range n.Spec.Taints {
		if t.Effect != corev1.TaintEffectPreferNoSchedule {
			out = append(out, regions.Taint{Key: t.Key, Value: t.Value, Effect: string(t.Effect)})
		}
	}
	return out
}

// podResourceRequests returns the requests that the scheduler counts: the larger of all containers together and the largest init
// container, plus the overhead. Sidecars count as containers.
func podResourceRequests(p *corev1.Pod) (cpu, memory int64) {
	add := func(into *int64, value int64) { *into += value }
	var initCPU, initMemory int64
	for _, c := range p.Spec.InitContainers {
		r := c.Resources.Requests
		if c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			add(&cpu, r.Cpu().MilliValue())
			add(&memory, r.Memory().Value())
			continue
		}
		initCPU, initMemory = max(initCPU, cpu+r.Cpu().MilliValue()), max(initMemory, memory+r.Memory().Value())
	}
	for _, c := range p.Spec.Containers {
		add(&cpu, c.Resources.Requests.Cpu().MilliValue())
		add(&memory, c.Resources.Requests.Memory().Value())
	}
	return max(cpu, initCPU) + p.Spec.Overhead.Cpu().MilliValue(), max(memory, initMemory) + p.Spec.Overhead.Memory().Value()
}

// quantityValue returns millicores for CPU, and base units otherwise.
func quantityValue(name corev1.ResourceName, q quantity.Quantity) int64 {
	if strings.HasSuffix(string(name), "cpu") {
		return q.MilliValue()
	}
	return q.Value()
}

func toQuotas(items []corev1.ResourceQuota) []regions.Quota {
	var out []regions.Quota
	for _, q := range items {
		if q.Spec.ScopeSelector != nil || len(q.Spec.Scopes) > 0 {
			continue // a scoped quota may not apply to the deployment's pods
		}
		for name, hard := range q.Spec.Hard {
			out = append(out, regions.Quota{
				Name: q.Name, Resource: string(name), Hard: quantityValue(name, hard), Used: quantityValue(name, q.Status.Used[name]),
			})
		}
	}
	slices.SortFunc(out, func(a, b regions.Quota) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Resource, b.Resource))
	})
	return out
}

func toContainerLimits(items []corev1.LimitRange) []regions.Limit {
	var out []regions.Limit
	for _, l := range items {
		for _, item := range l.Spec.Limits {
			for _, name := range map[corev1.LimitType][]corev1.ResourceName{
				corev1.LimitTypeContainer:             {corev1.ResourceCPU, corev1.ResourceMemory},
				corev1.LimitTypePersistentVolumeClaim: {corev1.ResourceStorage},
			}[item.Type] {
				limit := regions.Limit{Name: l.Name, Resource: string(name)}
				limit.Min, limit.Max = optionalQuantityValue(name, item.Min), optionalQuantityValue(name, item.Max)
				if limit.Min != nil || limit.Max != nil {
					out = append(out, limit)
				}
			}
		}
	}
	slices.SortFunc(out, func(a, b regions.Limit) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Resource, b.Resource))
	})
	return out
}

func optionalQuantityValue(name corev1.ResourceName, list corev1.ResourceList) *int64 {
	q, ok := list[name]
	if !ok {
		return nil
	}
	value := quantityValue(name, q)
	return &value
}
