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

// tenant is an account that can write only in the deployment's namespace of one cluster.
type tenant struct {
	*bank
	cluster string
	client  kubernetes.Interface
}

func newTenant(b *bank, cluster string) *tenant {
	b.t.Helper()
	user, ctx := "tenant-of-"+b.settings.Name, b.t.Context()
	role := &rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Name: "tenant", Namespace: b.settings.Name}, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{""}, Resources: []string{"configmaps"}, Verbs: []string{"*"}},
		{APIGroups: []string{"coordination.k8s.io"}, Resources: []string{"leases"}, Verbs: []string{"*"}},
		{APIGroups: []string{"apps"}, Resources: []string{"statefulsets"}, Verbs: []string{"*"}},
	}}
	binding := &rbacv1.RoleBinding{
		ObjectMeta: role.ObjectMeta, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: role.Name},
		Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: user}},
	}
	admin := b.sandbox.clients[cluster].RbacV1()
	_, err := admin.Roles(role.Namespace).Create(ctx, role, metav1.CreateOptions{})
	assert.NilError(b.t, err)
	_, err = admin.RoleBindings(role.Namespace).Create(ctx, binding, metav1.CreateOptions{})
	assert.NilError(b.t, err)
	b.awaitRights(cluster, user, true, regions.Right{Verb: "update", Resource: "configmaps", Namespace: role.Namespace})
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(
		&clientcmd.ClientConfigLoadingRules{ExplicitPath: b.sandbox.kubeconfig},
		&clientcmd.ConfigOverrides{CurrentContext: cluster}).ClientConfig()
	assert.NilError(b.t, err)
	config.Impersonate = rest.ImpersonationConfig{UserName: user}
	client, err := kubernetes.NewForConfig(config)
	assert.NilError(b.t, err)
	_, err = client.CoreV1().Secrets("kube-system").List(ctx, metav1.ListOptions{})
	assert.Assert(b.t, apierrors.IsForbidden(err), "%v", err)
	return &tenant{b, cluster, client}
}

// writes modifies the cluster's state ConfigMap, the term on its Lease and the epoch on its StatefulSet.
func (t *tenant) writes(change func(*corev1.ConfigMap), term regions.Term) {
	t.t.Helper()
	ctx, namespace, name := t.t.Context(), t.settings.Name, regions.RecordName(t.settings.Name)
	record, err := t.client.CoreV1().ConfigMaps(namespace).Get(ctx, name, metav1.GetOptions{})
	assert.NilError(t.t, err)
	change(record)
	_, err = t.client.CoreV1().ConfigMaps(namespace).Update(ctx, record, metav1.UpdateOptions{})
	assert.NilError(t.t, err)
	lease, err := t.client.CoordinationV1().Leases(namespace).Get(ctx, name, metav1.GetOptions{})
	assert.NilError(t.t, err)
	lease.Annotations[kube.TermAnnotation] = document(t.t, term)
	_, err = t.client.CoordinationV1().Leases(namespace).Update(ctx, lease, metav1.UpdateOptions{})
	assert.NilError(t.t, err)
	set, err := t.client.AppsV1().StatefulSets(namespace).Get(ctx, t.settings.Name, metav1.GetOptions{})
	assert.NilError(t.t, err)
	set.Annotations[regions.EpochAnnotation] = strconv.Itoa(term.Epoch)
	_, err = t.client.AppsV1().StatefulSets(namespace).Update(ctx, set, metav1.UpdateOptions{})
	assert.NilError(t.t, err)
}

// squats holds the cluster's Lease until the returned function is called.
func (t *tenant) squats() (end func()) {
	t.t.Helper()
	ctx, cancel := context.WithCancel(t.t.Context())
	ended := make(chan struct{})
	hold := func() {
		now, holder, seconds := metav1.NowMicro(), "squatter", int32(math.MaxInt32)
		leases := t.client.CoordinationV1().Leases(t.settings.Name)
		lease, err := leases.Get(ctx, regions.RecordName(t.settings.Name), metav1.GetOptions{})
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

func document(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	assert.NilError(t, err)
	return string(text)
}

// Write access to the deployment's namespace in one cluster is not enough to control other clusters, block a run or get objects deleted
// elsewhere.
func TestOneNamespaceDecidesNothingElsewhere(t *testing.T) {
	t.Parallel()
	b, other := newBank(t, sandbox(t, "gate-on"), "tenanted"), newBank(t, sandbox(t, "gate-on"), "neighbour")
	b.apply()
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	b.apply()
	strange := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: "strange", Labels: map[string]string{"app.kubernetes.io/managed-by": "quorate"}},
		Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}},
	}
	ctx, services := t.Context(), b.sandbox.clients["use1"].CoreV1()
	_, err := services.Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: other.settings.Name}},
		metav1.CreateOptions{})
	assert.NilError(t, err)
	_, err = services.Services(other.settings.Name).Create(ctx, strange, metav1.CreateOptions{FieldManager: kube.ManagerQuorate})
	assert.NilError(t, err)

	liar := newTenant(b, "use1")
	text, err := os.ReadFile(b.file())
	assert.NilError(t, err)
	forged := regions.RunRecord{
		ID: "forged", Who: "nobody", Started: time.Now(), Topology: "", Sets: "sha256:0", Outcome: regions.OutcomeDone,
	}
	lie := func(epoch int, voters ...string) {
		t.Helper()
		liar.writes(func(record *corev1.ConfigMap) {
			wanted := strings.ReplaceAll(string(text), "v25.4.1", "v6.6.6")
			runs, topologies := regions.Runs(record.Data["runs.json"]), regions.Topologies(record.BinaryData["topologies.json.gz"])
			forged.Topology = regions.TopologyID(wanted)
			runs, err := runs.With(forged)
			assert.NilError(t, err)
			topologies, err = topologies.With(wanted)
			assert.NilError(t, err)
			record.Data["runs.json"], record.BinaryData["topologies.json.gz"] = string(runs), []byte(topologies)
			record.Data["epoch.json"] = strconv.Itoa(epoch)
			record.Data["clusters.json"] = `{"usw1": "another", "euw1": "another", "use1": "another", "gone": "another"}`
			record.Data["evacuations.json"] = `{"euw1": {"on": true, "by": "forged", "at": "2999-01-01T00:00:00Z"}}`
			record.Data["inventory.json"] = document(t, []regions.ObjectRef{{
				APIVersion: "v1", Kind: "Service", Namespace: other.settings.Name, Name: strange.Name,
			}})
		}, regions.Term{Epoch: epoch, Electorate: regions.Electorate{Epoch: epoch, Version: 1, Voters: voters}})
	}
	lie(math.MaxInt, "use1")
	b.expect(12, "rollback", "--auto-approve", "--to", forged.ID)
	b.expect(0, "rollback", "--auto-approve")
	b.settings.Image = "v25.4.0"
	b.expectSettled()
	lie(math.MaxInt/4, "ghost", "phantom")
	end := liar.squats()
	b.expect(0, "apply", "--auto-approve", "--reapply")
	end()
	b.settings.Image = "v25.4.1"
	for _, c := range b.status(0).Clusters {
		for _, m := range c.Pools[0].Members {
			assert.Assert(t, m.Ready && strings.HasSuffix(m.Image, ":"+b.settings.Image), m.ID)
		}
	}
	_, err = services.Services(other.settings.Name).Get(ctx, strange.Name, metav1.GetOptions{})
	assert.NilError(t, err)
}
