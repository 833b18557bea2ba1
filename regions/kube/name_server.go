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

// NameServerScope configures how the in-cluster DNS server is observed.
type NameServerScope struct {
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
	nameLabel      = "app.kubernetes.io/name"
	instanceLabel  = "app.kubernetes.io/instance"
	componentLabel = "app.kubernetes.io/component"
	nameServerApp  = "quorate-dns"
)

func nameServerLabels(deployment string) map[string]string {
	return map[string]string{
		nameLabel: nameServerApp, instanceLabel: deployment,
		componentLabel: regions.NameServerComponent, managedByLabel: ManagerQuorate,
	}
}

// nameServers reads the state of the in-cluster DNS server.
type nameServers struct {
	*connection
	credentials credentialStore
}

// nameServer returns nil if the scope has no in-cluster DNS server. readable is false if its credentials could not be read; they may
// still exist.
func (a nameServers) nameServer(ctx context.Context, scope Scope) (state *regions.NameServerState, looked bool, err error) {
	if scope.Authority == nil {
		return nil, true, nil
	}
	var account string
	var accounts map[string]string
	var deployment *appsv1.Deployment
	var credentials []regions.Credential
	own := false
	err = together(
		func() (err error) { account, err = a.credentials.account(ctx, scope); return err },
		func() (err error) { accounts, err = a.credentials.watcherAccounts(ctx, scope); return err },
		func() (err error) { deployment, err = a.credentials.nameServerDeployment(ctx, scope); return err },
		func() (err error) {
			if scope.Authority.Published {
				credentials, looked, err = a.credentials.publishedCredentials(ctx, scope)
			} else {
				credentials, own, looked, err = a.credentials.storedCredentials(ctx, scope)
			}
			return err
		},
	)
	if err != nil {
		return nil, looked, err
	}
	state = deploymentState(deployment)
	state.Account, state.Accounts, state.OwnAccounts, state.Credentials = account, accounts, own, credentials
	return state, looked, nil
}

// storedCredentials also reports whether the DNS server supports per-cluster ServiceAccounts. readable is false if reading the Secret is
// forbidden.
func (s credentialStore) storedCredentials(ctx context.Context, scope Scope) (states []regions.Credential, own, looked bool, err error) {
	secret, err := s.credentialsSecret(ctx, scope)
	switch {
	case apierrors.IsForbidden(err):
		return nil, false, false, nil
	case err != nil:
		return nil, false, false, err
	}
	return decodeCredentials(secret).states(*scope.Authority), ownAccounts(secret), true, nil
}

// account returns the UID of the DNS server's shared ServiceAccount, or "" if it does not exist.
func (s credentialStore) account(ctx context.Context, scope Scope) (string, error) {
	account, err := s.serviceAccount(ctx, scope.Namespace, regions.NameServerName(scope.Deployment))
	if account == nil {
		return "", err
	}
	return string(account.UID), nil
}

// serviceAccount returns nil if the ServiceAccount does not exist.
func (s credentialStore) serviceAccount(ctx context.Context, namespace, name string) (*corev1.ServiceAccount, error) {
	var account *corev1.ServiceAccount
	err := s.read(ctx, "get ServiceAccount/"+namespace+"/"+name, func(ctx context.Context) (err error) {
		account, err = s.clientset.CoreV1().ServiceAccounts(namespace).Get(ctx, name, metav1.GetOptions{})
		return err
	})
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return account, nil
}

// nameServerDeployment returns nil if the Deployment does not exist.
func (s credentialStore) nameServerDeployment(ctx context.Context, scope Scope) (*appsv1.Deployment, error) {
	name := regions.NameServerName(scope.Deployment)
	var deployment *appsv1.Deployment
	err := s.read(ctx, "get Deployment/"+scope.Namespace+"/"+name, func(ctx context.Context) (err error) {
		deployment, err = s.clientset.AppsV1().Deployments(scope.Namespace).Get(ctx, name, metav1.GetOptions{})
		return err
	})
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return deployment, nil
}

func deploymentState(d *appsv1.Deployment) *regions.NameServerState {
	if d == nil {
		return &regions.NameServerState{}
	}
	wanted := 1 // the default of apps/v1
	if d.Spec.Replicas != nil {
		wanted = int(*d.Spec.Replicas)
	}
	return &regions.NameServerState{
		Exists: true, Seen: d.Status.ObservedGeneration >= d.Generation, Wanted: wanted,
		Updated: int(d.Status.UpdatedReplicas), Total: int(d.Status.Replicas), Ready: int(d.Status.ReadyReplicas),
	}
}

// NameServerPod identifies a pod of the in-cluster DNS server.
type NameServerPod struct{ Name, UID string }

// ReadyNameServers lists the in-cluster DNS server pods that are ready and not terminating, sorted by name.
func (a nameServers) ReadyNameServers(ctx context.Context, scope Scope) ([]NameServerPod, error) {
	var list *corev1.PodList
	err := a.read(ctx, "list DNS server pods in namespace "+scope.Namespace, func(ctx context.Context) (err error) {
		list, err = a.clientset.CoreV1().Pods(scope.Namespace).List(ctx, metav1.ListOptions{
			LabelSelector: fmt.Sprintf("%s=%s,%s=%s", componentLabel, regions.NameServerComponent, instanceLabel, scope.Deployment),
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	var out []NameServerPod
	for i := range list.Items {
		if pod := &list.Items[i]; podReady(pod) {
			out = append(out, NameServerPod{Name: pod.Name, UID: string(pod.UID)})
		}
	}
	slices.SortFunc(out, func(a, b NameServerPod) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}

func podReady(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && pod.Status.Phase == corev1.PodRunning &&
		slices.ContainsFunc(pod.Status.Conditions, func(condition corev1.PodCondition) bool {
			return condition.Type == corev1.PodReady && condition.Status == corev1.ConditionTrue
		})
}
