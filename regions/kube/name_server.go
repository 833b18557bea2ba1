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

// NameServerScope is what has to be known about the name server inside a cluster.
type NameServerScope struct {
	// Watches are the other clusters of the deployment, by name. The zero Endpoint is for a cluster to which no way is
	// known here: then a credential for it is due.
	Watches map[string]Endpoint
	// Now is the time by which credentials are due.
	Now func() time.Time
	// Published: what is known of the credentials comes from what the name server publishes about them. The Secret is not read.
	Published bool
}

// The recommended labels (kubernetes.io, "Recommended Labels") of the name server's objects.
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

// nameServers looks at the name server inside the cluster.
type nameServers struct {
	*connection
	credentials credentialStore
}

// nameServer reads what the cluster has of the name server inside it; nil if the scope has none. looked is false if its
// credentials may not be read, which does not mean that there are none.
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

// storedCredentials returns the credentials in the Secret, and whether the name server can have accounts of its own. looked
// is false if the Secret may not be read.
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

// account returns the UID of the name server's ServiceAccount; empty if that does not exist.
func (s credentialStore) account(ctx context.Context, scope Scope) (string, error) {
	account, err := s.serviceAccount(ctx, scope.Namespace, regions.NameServerName(scope.Deployment))
	if account == nil {
		return "", err
	}
	return string(account.UID), nil
}

// serviceAccount reads a ServiceAccount; nil if it does not exist.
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

// nameServerDeployment reads the Deployment of the name server; nil if it does not exist.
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

// NameServerPod is one pod of the name server inside the cluster.
type NameServerPod struct{ Name, UID string }

// ReadyNameServers returns the pods of the name server inside the cluster that are ready and not being deleted, by name, freshly read.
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
