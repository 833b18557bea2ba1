package bundle

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/podlogs"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Cluster is what the bundle needs of one cluster.
type Cluster struct {
	podlogs.Source
	// Desired are the overlay's objects, and Owned those in the recorded inventory.
	Desired []map[string]any
	Owned   []regions.ObjectRef
	// LoadBalancers is set if the replicas may have Services of their own.
	LoadBalancers bool
	// ReadObject returns nil if the object does not exist.
	ReadObject func(context.Context, regions.ObjectRef) (map[string]any, error)
}

// clusterContent is not redacted yet.
type clusterContent struct {
	Cluster
	unreachable     bool
	pods            []corev1.Pod
	objects, events []map[string]any
	problems        []error
}

func (c *clusterContent) collect(ctx context.Context) {
	var err error
	if c.pods, err = c.ListPods(ctx); c.failed(err) && !apierrors.IsForbidden(err) {
		c.unreachable = true
		return
	}
	state := regions.StateConfigMapName(c.Deployment)
	refs := slices.Concat(lists.Map(c.Desired, planner.RefOf), c.Owned, c.listReplicaObjects(ctx), []regions.ObjectRef{
		c.coreRef("ConfigMap", state), {APIVersion: "coordination.k8s.io/v1", Kind: "Lease", Namespace: c.Namespace, Name: state},
	})
	for _, pod := range c.pods {
		object := c.toObject("Pod", pod)
		c.objects = append(c.objects, object)
		refs = append(refs, lists.Map(manifest.SecretNames(object), func(name string) regions.ObjectRef {
			return c.coreRef("Secret", name)
		})...)
	}
	for i, ref := range refs {
		if slices.Index(refs, ref) < i {
			continue
		}
		if object, err := c.ReadObject(ctx, ref); !c.failed(err) && object != nil {
			c.objects = append(c.objects, object)
		}
	}
	c.collectEvents(ctx)
}

func (c *clusterContent) failed(err error) bool {
	if err != nil {
		c.problems = append(c.problems, err)
	}
	return err != nil
}

func (c *clusterContent) coreRef(kind, name string) regions.ObjectRef {
	return regions.ObjectRef{APIVersion: "v1", Kind: kind, Namespace: c.Namespace, Name: name}
}

// toObject converts an item of a core/v1 list.
func (c *clusterContent) toObject(kind string, item any) map[string]any {
	object, err := toMap(item)
	c.failed(err)
	object["apiVersion"], object["kind"] = "v1", kind
	return object
}

func toMap(value any) (map[string]any, error) {
	out := map[string]any{}
	data, err := json.Marshal(value)
	return out, errors.Join(err, json.Unmarshal(data, &out))
}

// isNamedAfterReplica matches the names of the replicas' pods, PVCs and Services, including retained and deleted ones.
func (c *clusterContent) isNamedAfterReplica(name string) bool {
	return slices.ContainsFunc(c.Pools, func(pool string) bool {
		return regexp.MustCompile(`(^|-)` + regexp.QuoteMeta(pool) + `-[0-9]+($|[-.])`).MatchString(name)
	})
}

// listReplicaObjects adds the PVCs and load balancers, and returns the PVs.
func (c *clusterContent) listReplicaObjects(ctx context.Context) (volumes []regions.ObjectRef) {
	ctx, cancel := context.WithTimeout(ctx, podlogs.RequestTimeout)
	defer cancel()
	failed := func(err error) bool {
		return err != nil && c.failed(fmt.Errorf("cluster %s: %w", c.Cluster.Cluster, err))
	}
	if claims, err := c.Client.CoreV1().PersistentVolumeClaims(c.Namespace).List(ctx, metav1.ListOptions{}); !failed(err) {
		for _, claim := range lists.Filter(claims.Items, func(o corev1.PersistentVolumeClaim) bool {
			return c.isNamedAfterReplica(o.Name)
		}) {
			if c.objects = append(c.objects, c.toObject("PersistentVolumeClaim", claim)); claim.Spec.VolumeName != "" {
				volumes = append(volumes, regions.ObjectRef{APIVersion: "v1", Kind: "PersistentVolume", Name: claim.Spec.VolumeName})
			}
		}
	}
	if !c.LoadBalancers {
		return volumes
	}
	if services, err := c.Client.CoreV1().Services(c.Namespace).List(ctx, metav1.ListOptions{}); !failed(err) {
		for _, service := range lists.Filter(services.Items, func(o corev1.Service) bool { return c.isNamedAfterReplica(o.Name) }) {
			c.objects = append(c.objects, c.toObject("Service", service))
		}
	}
	return volumes
}

// collectEvents skips the Events of other workloads in the namespace.
func (c *clusterContent) collectEvents(ctx context.Context) {
	events, err := c.ListEvents(ctx, "")
	c.failed(err)
	names := lists.Map(c.objects, func(o map[string]any) string { return planner.RefOf(o).Name })
	for _, e := range events {
		name := e.InvolvedObject.Name
		if slices.Contains(names, name) || c.isNamedAfterReplica(name) || strings.HasPrefix(name, regions.DNSServerName(c.Deployment)) {
			c.events = append(c.events, c.toObject("Event", e))
		}
	}
}
