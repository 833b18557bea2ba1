package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// DNSServerScope configures how the in-cluster DNS server is observed.
type DNSServerScope struct {
	// Watches maps the deployment's other clusters to their endpoints. A zero Endpoint means that the endpoint is unknown, which makes
	// that credential due for renewal.
	Watches map[string]Endpoint
	// Now is the clock that decides whether credentials are due for renewal.
	Now func() time.Time
	// Published reads the token metadata that the DNS server publishes, instead of the Secret.
	Published bool
}

// The recommended labels (kubernetes.io, "Recommended Labels") of the DNS server's objects.
const (
	appNameLabel     = "app.kubernetes.io/name"
	instanceLabel    = "app.kubernetes.io/instance"
	componentLabel   = "app.kubernetes.io/component"
	dnsServerAppName = "quorate-dns"
)

func dnsServerLabels(deployment string) map[string]string {
	return map[string]string{
		appNameLabel: dnsServerAppName, instanceLabel: deployment,
		componentLabel: regions.DNSServerComponent, managedByLabel: ManagerQuorate,
	}
}

// dnsServerReader reads the state of the in-cluster DNS server.
type dnsServerReader struct {
	*connection
	credentials credentialStore
}

// readDNSServerState returns nil if the scope has no in-cluster DNS server. readable is false if its credentials could not be read; they
// may still exist.
func (a dnsServerReader) readDNSServerState(ctx context.Context, scope Scope) (state *regions.DNSServerState, readable bool, err error) {
	if scope.DNSServer == nil {
		return nil, true, nil
	}
	var account string
	var accounts map[string]string
	var deployment *appsv1.Deployment
	var credentials []regions.Credential
	perClusterAccounts := false
	err = runConcurrently(
		func() (err error) { account, err = a.credentials.sharedAccountUID(ctx, scope); return err },
		func() (err error) {
			if !a.skipDiagnostics {
				accounts, err = a.credentials.listPerClusterAccountUIDs(ctx, scope)
			}
			return err
		},
		func() (err error) { deployment, err = a.credentials.getDNSServerDeployment(ctx, scope); return err },
		func() (err error) {
			if scope.DNSServer.Published {
				credentials, readable, err = a.credentials.credentialStatesFromConfigMap(ctx, scope)
			} else {
				credentials, perClusterAccounts, readable, err = a.credentials.credentialStatesFromSecret(ctx, scope)
			}
			return err
		},
	)
	if err != nil {
		return nil, readable, err
	}
	state = toDNSServerState(deployment)
	state.Account, state.Accounts, state.OwnAccounts, state.Credentials = account, accounts, perClusterAccounts, credentials
	return state, readable, nil
}

// credentialStatesFromSecret also reports whether the DNS server supports per-cluster ServiceAccounts. readable is false if reading the
// Secret is forbidden.
func (s credentialStore) credentialStatesFromSecret(ctx context.Context, scope Scope) (states []regions.Credential, perClusterAccounts,
	readable bool, err error,
) {
	secret, err := s.getCredentialsSecret(ctx, scope)
	switch {
	case apierrors.IsForbidden(err):
		return nil, false, false, nil
	case err != nil:
		return nil, false, false, err
	}
	return decodeCredentials(secret).credentialStates(*scope.DNSServer), usesPerClusterAccounts(secret), true, nil
}

// sharedAccountUID returns the UID of the DNS server's shared ServiceAccount, or "" if it does not exist.
func (s credentialStore) sharedAccountUID(ctx context.Context, scope Scope) (string, error) {
	account, err := s.getServiceAccount(ctx, scope.Namespace, scope.serverName())
	if account == nil {
		return "", err
	}
	return string(account.UID), nil
}

// getServiceAccount returns nil if the ServiceAccount does not exist.
func (s credentialStore) getServiceAccount(ctx context.Context, namespace, name string) (*corev1.ServiceAccount, error) {
	return nilIfNotFound(getObject(ctx, s.connection, "ServiceAccount", s.clientset.CoreV1().ServiceAccounts, namespace, name))
}

// getDNSServerDeployment returns nil if the Deployment does not exist.
func (s credentialStore) getDNSServerDeployment(ctx context.Context, scope Scope) (*appsv1.Deployment, error) {
	name := scope.serverName()
	return nilIfNotFound(getObject(ctx, s.connection, "Deployment", s.clientset.AppsV1().Deployments, scope.Namespace, name))
}

func toDNSServerState(d *appsv1.Deployment) *regions.DNSServerState {
	if d == nil {
		return &regions.DNSServerState{}
	}
	wanted := 1 // the default of apps/v1
	if d.Spec.Replicas != nil {
		wanted = int(*d.Spec.Replicas)
	}
	return &regions.DNSServerState{
		Exists: true, Seen: d.Status.ObservedGeneration >= d.Generation, Desired: wanted,
		Updated: int(d.Status.UpdatedReplicas), Total: int(d.Status.Replicas), Ready: int(d.Status.ReadyReplicas),
		Problem: replicaFailure(d),
	}
}

// DNSServerPod identifies a pod of the in-cluster DNS server.
type DNSServerPod struct{ Name, UID string }

// ReadyDNSServers lists the in-cluster DNS server pods that are ready and not terminating, sorted by name.
func (a dnsServerReader) ReadyDNSServers(ctx context.Context, scope Scope) ([]DNSServerPod, error) {
	var list *corev1.PodList
	err := a.doRead(ctx, "list DNS server pods in namespace "+scope.Namespace, func(ctx context.Context) (err error) {
		list, err = a.clientset.CoreV1().Pods(scope.Namespace).List(ctx, metav1.ListOptions{
			LabelSelector: fmt.Sprintf("%s=%s,%s=%s", componentLabel, regions.DNSServerComponent, instanceLabel, scope.Deployment),
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	var out []DNSServerPod
	for i := range list.Items {
		if pod := &list.Items[i]; isPodReady(pod) {
			out = append(out, DNSServerPod{Name: pod.Name, UID: string(pod.UID)})
		}
	}
	slices.SortFunc(out, func(a, b DNSServerPod) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}

func isPodReady(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && pod.Status.Phase == corev1.PodRunning &&
		slices.ContainsFunc(pod.Status.Conditions, func(condition corev1.PodCondition) bool {
			return condition.Type == corev1.PodReady && condition.Status == corev1.ConditionTrue
		})
}

// HasDNSServer reports whether the in-cluster DNS server is installed, at least in part: its Deployment or its ServiceAccount exists.
func (c *Cluster) HasDNSServer(ctx context.Context, scope Scope) (bool, error) {
	store := credentialStore{c.objectClient}
	if deployment, err := store.getDNSServerDeployment(ctx, scope); err != nil || deployment != nil {
		return deployment != nil, err
	}
	account, err := store.sharedAccountUID(ctx, scope)
	return account != "", err
}
