package kube

import (
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// getProxyDeployment returns nil if the scope has no proxies, or their Deployment does not exist.
func (o stateObserver) getProxyDeployment(ctx context.Context, scope Scope) (*appsv1.Deployment, error) {
	if !scope.Proxies {
		return nil, nil //nolint:nilnil // there is none
	}
	name := regions.ProxyName(scope.Deployment)
	return nilIfNotFound(getObject(ctx, o.connection, "Deployment", o.clientset.AppsV1().Deployments, scope.Namespace, name))
}

func toProxiesState(scope Scope, deployment *appsv1.Deployment, pods []*corev1.Pod) *regions.ProxiesState {
	if !scope.Proxies {
		return nil
	}
	d := toDNSServerState(deployment)
	state := &regions.ProxiesState{
		Exists: d.Exists, Desired: d.Desired, Pending: d.NotReadyReason(),
		Updating: d.Exists && (!d.Seen || d.Updated < d.Desired || d.Total > d.Desired),
	}
	for _, pod := range pods {
		if pod.Labels[componentLabel] != regions.ProxyComponent || pod.Labels[instanceLabel] != scope.Deployment {
			continue
		}
		if isPodReady(pod) {
			state.Ready = append(state.Ready, pod.Name)
		}
	}
	slices.Sort(state.Ready)
	return state
}
