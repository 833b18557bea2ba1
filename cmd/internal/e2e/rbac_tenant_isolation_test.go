package e2e

import (
	"context"
	"encoding/json"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// namespaceTenant is an account that can write only in the deployment's namespace of one cluster.
type namespaceTenant struct {
	*testDeployment
	cluster string
	client  kubernetes.Interface
}

func newNamespaceTenant(d *testDeployment, cluster string) *namespaceTenant {
	d.t.Helper()
	user, ctx := "tenant-of-"+d.settings.Name, d.t.Context()
	role := &rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Name: "tenant", Namespace: d.settings.Name}, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{""}, Resources: []string{"configmaps"}, Verbs: []string{"*"}},
		{APIGroups: []string{"coordination.k8s.io"}, Resources: []string{"leases"}, Verbs: []string{"*"}},
		{APIGroups: []string{"apps"}, Resources: []string{"statefulsets"}, Verbs: []string{"*"}},
	}}
	binding := &rbacv1.RoleBinding{
		ObjectMeta: role.ObjectMeta, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: role.Name},
		Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: user}},
	}
	admin := d.sandbox.clients[cluster].RbacV1()
	_, err := admin.Roles(role.Namespace).Create(ctx, role, metav1.CreateOptions{})
	assert.NilError(d.t, err)
	_, err = admin.RoleBindings(role.Namespace).Create(ctx, binding, metav1.CreateOptions{})
	assert.NilError(d.t, err)
	d.waitForPermissions(cluster, user, true, regions.Permission{Verb: "update", Resource: "configmaps", Namespace: role.Namespace})
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(
		&clientcmd.ClientConfigLoadingRules{ExplicitPath: d.sandbox.kubeconfig},
		&clientcmd.ConfigOverrides{CurrentContext: cluster}).ClientConfig()
	assert.NilError(d.t, err)
	config.Impersonate = rest.ImpersonationConfig{UserName: user}
	client, err := kubernetes.NewForConfig(config)
	assert.NilError(d.t, err)
	_, err = client.CoreV1().Secrets("kube-system").List(ctx, metav1.ListOptions{})
	assert.Assert(d.t, apierrors.IsForbidden(err), "%v", err)
	return &namespaceTenant{d, cluster, client}
}

// tamperWithState modifies the cluster's state ConfigMap, the term on its Lease and the epoch on its StatefulSet.
func (t *namespaceTenant) tamperWithState(change func(*corev1.ConfigMap), term regions.Term) {
	t.t.Helper()
	ctx, namespace, name := t.t.Context(), t.settings.Name, regions.StateConfigMapName(t.settings.Name)
	stateConfigMap, err := t.client.CoreV1().ConfigMaps(namespace).Get(ctx, name, metav1.GetOptions{})
	assert.NilError(t.t, err)
	change(stateConfigMap)
	_, err = t.client.CoreV1().ConfigMaps(namespace).Update(ctx, stateConfigMap, metav1.UpdateOptions{})
	assert.NilError(t.t, err)
	lease, err := t.client.CoordinationV1().Leases(namespace).Get(ctx, name, metav1.GetOptions{})
	assert.NilError(t.t, err)
	lease.Annotations[kube.TermAnnotation] = marshalJSON(t.t, term)
	_, err = t.client.CoordinationV1().Leases(namespace).Update(ctx, lease, metav1.UpdateOptions{})
	assert.NilError(t.t, err)
	sts, err := t.client.AppsV1().StatefulSets(namespace).Get(ctx, t.settings.Name, metav1.GetOptions{})
	assert.NilError(t.t, err)
	sts.Annotations[regions.EpochAnnotation] = strconv.Itoa(term.Epoch)
	_, err = t.client.AppsV1().StatefulSets(namespace).Update(ctx, sts, metav1.UpdateOptions{})
	assert.NilError(t.t, err)
}

// holdLease holds the cluster's Lease until the returned function is called.
func (t *namespaceTenant) holdLease() (release func()) {
	t.t.Helper()
	ctx, cancel := context.WithCancel(t.t.Context())
	ended := make(chan struct{})
	hold := func() {
		now, holder, seconds := metav1.NowMicro(), "squatter", int32(math.MaxInt32)
		leases := t.client.CoordinationV1().Leases(t.settings.Name)
		lease, err := leases.Get(ctx, regions.StateConfigMapName(t.settings.Name), metav1.GetOptions{})
		if err == nil {
			lease.Spec.HolderIdentity, lease.Spec.RenewTime, lease.Spec.LeaseDurationSeconds = &holder, &now, &seconds
			_, _ = leases.Update(ctx, lease, metav1.UpdateOptions{}) // may conflict with a run's write
		}
	}
	hold()
	go func() {
		defer close(ended)
		for tick := time.NewTicker(100 * time.Millisecond); ctx.Err() == nil; {
			select {
			case <-tick.C:
				hold()
			case <-ctx.Done():
				tick.Stop()
			}
		}
	}()
	return func() { cancel(); <-ended }
}

func marshalJSON(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	assert.NilError(t, err)
	return string(text)
}

// Write access to the deployment's namespace in one cluster is not enough to control other clusters, block a run or get objects deleted
// elsewhere.
func TestTenantCannotAffectOtherClusters(t *testing.T) {
	t.Parallel()
	d, other := newTestDeployment(t, sharedSandbox(t, "gate-on"), "tenanted"), newTestDeployment(t, sharedSandbox(t, "gate-on"),
		"neighbour")
	d.mustApply()
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	d.mustApply()
	unrelated := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: "strange", Labels: map[string]string{"app.kubernetes.io/managed-by": "quorate"}},
		Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}},
	}
	ctx, services := t.Context(), d.sandbox.clients["use1"].CoreV1()
	_, err := services.Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: other.settings.Name}},
		metav1.CreateOptions{})
	assert.NilError(t, err)
	_, err = services.Services(other.settings.Name).Create(ctx, unrelated, metav1.CreateOptions{FieldManager: kube.ManagerQuorate})
	assert.NilError(t, err)

	tenant := newNamespaceTenant(d, "use1")
	text, err := os.ReadFile(d.topologyPath())
	assert.NilError(t, err)
	forged := regions.RunRecord{
		ID: "forged", User: "nobody", Started: time.Now(), Topology: "", StatefulSetsDigest: "sha256:0", Outcome: regions.OutcomeDone,
	}
	forgeState := func(epoch int, voters ...string) {
		t.Helper()
		tenant.tamperWithState(func(stateConfigMap *corev1.ConfigMap) {
			wanted := strings.ReplaceAll(string(text), "v25.4.1", "v6.6.6")
			runs, topologies := regions.RunHistory(stateConfigMap.Data["runs.json"]),
				regions.TopologyHistory(stateConfigMap.BinaryData["topologies.json.gz"])
			forged.Topology = regions.TopologyID(wanted)
			runs, err := runs.WithRun(forged)
			assert.NilError(t, err)
			topologies, err = topologies.WithTopology(wanted)
			assert.NilError(t, err)
			stateConfigMap.Data["runs.json"], stateConfigMap.BinaryData["topologies.json.gz"] = string(runs), []byte(topologies)
			stateConfigMap.Data["epoch.json"] = strconv.Itoa(epoch)
			stateConfigMap.Data["clusters.json"] = `{"usw1": "another", "euw1": "another", "use1": "another", "gone": "another"}`
			stateConfigMap.Data["evacuations.json"] = `{"euw1": {"on": true, "by": "forged", "at": "2999-01-01T00:00:00Z"}}`
			stateConfigMap.Data["inventory.json"] = marshalJSON(t, []regions.ObjectRef{{
				APIVersion: "v1", Kind: "Service", Namespace: other.settings.Name, Name: unrelated.Name,
			}})
		}, regions.Term{Epoch: epoch, Quorum: regions.LockQuorum{Epoch: epoch, Version: 1, Voters: voters}})
	}
	forgeState(math.MaxInt, "use1")
	d.expectExit(12, "rollback", "--auto-approve", "--to", forged.ID)
	d.expectExit(0, "rollback", "--auto-approve")
	d.settings.Image = "v25.4.0"
	d.expectSteadyState()
	forgeState(math.MaxInt/4, "ghost", "phantom")
	release := tenant.holdLease()
	d.expectExit(0, "apply", "--auto-approve", "--reapply")
	release()
	d.settings.Image = "v25.4.1"
	for _, c := range d.readStatus(0).Clusters {
		for _, m := range c.Pools[0].Members {
			assert.Assert(t, m.Ready && strings.HasSuffix(m.Image, ":"+d.settings.Image), m.ID)
		}
	}
	_, err = services.Services(other.settings.Name).Get(ctx, unrelated.Name, metav1.GetOptions{})
	assert.NilError(t, err)
}
