package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

// loadBalancerClient reads and writes the replicas' load balancer Services.
type loadBalancerClient struct{ *connection }

// loadBalancerServices are a deployment's load balancers in one cluster, and the names of other Services that they could collide with.
type loadBalancerServices struct {
	own     []regions.LoadBalancerState
	foreign []string
}

// readLoadBalancers lists all Services of the namespace, because one that takes a load balancer's name does not have its labels.
func (l loadBalancerClient) readLoadBalancers(ctx context.Context, scope Scope) (loadBalancerServices, error) {
	list, err := listObjects(ctx, l.connection, "services", l.clientset.CoreV1().Services, scope.Namespace)
	if err != nil {
		return loadBalancerServices{}, err
	}
	services := make([]*corev1.Service, len(list.Items))
	for i := range list.Items {
		services[i] = &list.Items[i]
	}
	out := classifyServices(l.name, scope.Deployment, services)
	(&hostCache{resolver: l.resolver}).addAddresses(ctx, out.own)
	l.addWarnings(ctx, scope.Namespace, out.own)
	return out, nil
}

func classifyServices(cluster, deployment string, services []*corev1.Service) (out loadBalancerServices) {
	for _, service := range services {
		if lb, own := loadbalancer.StateOf(cluster, deployment, service); own {
			out.own = append(out.own, lb)
		} else if strings.HasSuffix(service.Name, regions.LoadBalancerName("")) {
			out.foreign = append(out.foreign, service.Name)
		}
	}
	slices.SortFunc(out.own, func(a, b regions.LoadBalancerState) int { return a.Replica.Compare(b.Replica) })
	slices.Sort(out.foreign)
	return out
}

// addWarnings adds the latest warning event to each Service without an address. Only events show causes such as an exhausted quota.
func (l loadBalancerClient) addWarnings(ctx context.Context, namespace string, all []regions.LoadBalancerState) {
	isPending := func(lb regions.LoadBalancerState) bool { return len(lb.IPs)+len(lb.Hostnames) == 0 }
	if !slices.ContainsFunc(all, isPending) {
		return
	}
	events := workloadReader(l).listEvents(ctx, namespace, "involvedObject.kind=Service,type=Warning")
	for i, lb := range all {
		var newest time.Time
		for _, event := range events {
			if at := eventLastSeen(event); isPending(lb) && string(event.InvolvedObject.UID) == lb.UID && !at.Before(newest) {
				newest, all[i].Warning = at, event.Message
			}
		}
	}
}

// watchableServices returns nothing unless the scope includes load balancers.
func (l loadBalancerClient) watchableServices(scope Scope) []watchableResource {
	if !scope.LoadBalancers {
		return nil
	}
	services, selector := l.clientset.CoreV1().Services(scope.Namespace), loadbalancer.Selector(scope.Deployment)
	return []watchableResource{{
		name: "services", sample: &corev1.Service{},
		list: func(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
			opts.LabelSelector = selector
			return untypedListFunc(services.List)(ctx, opts)
		},
		watch: func(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
			opts.LabelSelector = selector
			return services.Watch(ctx, opts)
		},
	}}
}

// WriteLoadBalancer creates a replica's Service if seen is nil, and otherwise updates it. It returns ErrObjectChanged if the Service is
// not the one that was seen, so it never overwrites a Service that belongs to another client.
func (l loadBalancerClient) WriteLoadBalancer(ctx context.Context, object map[string]any, seen *regions.LoadBalancerState) error {
	want := &corev1.Service{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object, want); err != nil {
		return fmt.Errorf("cluster %s: internal error: invalid load balancer Service: %w. Report this bug in quorate", l.name, err)
	}
	ref, services := serviceRef(want.Namespace, want.Name), l.clientset.CoreV1().Services
	if seen == nil {
		return l.classifyServiceWrite(ref, l.doRequest(ctx, "create "+ref.String(), func(ctx context.Context) error {
			_, err := services(ref.Namespace).Create(ctx, want, metav1.CreateOptions{FieldManager: ManagerQuorate})
			return err
		}))
	}
	live, err := getObject(ctx, l.connection, "Service", services, ref.Namespace, ref.Name)
	if err != nil {
		return l.classifyServiceWrite(ref, err)
	}
	if string(live.UID) != seen.UID || live.ResourceVersion != seen.ResourceVersion {
		return &ObjectChangedError{Cluster: l.name, Object: ref, Err: fmt.Errorf("its resourceVersion is now %s", live.ResourceVersion)}
	}
	return l.classifyServiceWrite(ref, l.doRequest(ctx, "update "+ref.String(), func(ctx context.Context) error {
		_, err := services(ref.Namespace).Update(ctx, loadbalancer.Merge(live, want), metav1.UpdateOptions{FieldManager: ManagerQuorate})
		return err
	}))
}

// DeleteLoadBalancer deletes a replica's Service, with UID and resourceVersion preconditions. A missing Service is not an error.
func (l loadBalancerClient) DeleteLoadBalancer(ctx context.Context, namespace string, seen regions.LoadBalancerState) error {
	ref, preconditions := serviceRef(namespace, seen.Name), metav1.NewUIDPreconditions(seen.UID)
	preconditions.ResourceVersion = &seen.ResourceVersion
	err := l.doRequest(ctx, "delete "+ref.String(), func(ctx context.Context) error {
		return l.clientset.CoreV1().Services(namespace).Delete(ctx, seen.Name, metav1.DeleteOptions{Preconditions: preconditions})
	})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return l.classifyConflict(ref, err)
}

func (l loadBalancerClient) classifyServiceWrite(ref regions.ObjectRef, err error) error {
	if apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err) {
		return &ObjectChangedError{Cluster: l.name, Object: ref, Err: err}
	}
	return l.classifyConflict(ref, err)
}

func serviceRef(namespace, name string) regions.ObjectRef {
	return regions.ObjectRef{APIVersion: "v1", Kind: "Service", Namespace: namespace, Name: name}
}
