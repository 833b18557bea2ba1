//go:build soak

package e2e

import (
	"context"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

// With the failure policy Ignore, the API server skips the webhook whenever their connection is cut.
func TestDrainWaitsThroughLostConnections(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, reserveOldKubernetesSandbox(t), "cut") // other tests need schedulable nodes
	d.enableEvictionWebhook("Ignore")
	d.mustApply()
	d.waitForCoordinatedDrains()
	bringBack := d.cordonCluster("usw1")
	d.kubectlIn("usw1", "delete", "pod", "cut-0")
	d.waitForWebhookHold("use1", true)
	d.degradeWebhookLink("use1", "1")
	assert.Assert(t, apierrors.IsTooManyRequests(d.requestEviction(t.Context(), "use1", "cut-0")))

	d.degradeWebhookLink("use1", "0.1")
	pods, before := d.replicaPodUIDs("use1"), podaudit.CountWebhookCalls(t, d.sandbox.clients["use1"])
	leaseVersion := func() string {
		return d.kubectlIn("euw1", "get", "lease", "quorate-cut", "-o", "jsonpath={.metadata.resourceVersion}")
	}
	lease, node := leaseVersion(), d.getPodInUse1("cut-0").Spec.NodeName
	drain := subprocess.Start(t, exec.CommandContext(t.Context(), kubectlPath(t), "--kubeconfig", d.sandbox.kubeconfig, "--context", "use1",
		"drain", node, "--pod-selector=app.kubernetes.io/instance=cut", "--timeout=15m"))
	for began := time.Now(); time.Since(began) < 10*time.Minute; time.Sleep(5 * time.Second) {
		assert.Assert(t, !drain.HasExited(), drain.Output())
	}
	assert.DeepEqual(t, d.replicaPodUIDs("use1"), pods)
	assert.Assert(t, d.getPodInUse1("cut-0").DeletionTimestamp == nil)
	after := podaudit.CountWebhookCalls(t, d.sandbox.clients["use1"])
	t.Logf("%d retries, of which the PodDisruptionBudget denied %d; API server before %+v, after %+v", strings.Count(drain.Output(),
		"will retry"), strings.Count(drain.Output(), "disruption budget"), before, after)
	assert.Assert(t, strings.Contains(drain.Output(), "disruption budget") && after.FailedOpen > before.FailedOpen, "no connection was cut")
	assert.Assert(t, after.Admitted == before.Admitted && after.Execs == before.Execs && leaseVersion() == lease)

	d.degradeWebhookLink("use1", "0")
	bringBack()
	d.kubectlIn("use1", "uncordon", node) // its volume needs that availability zone
	assert.Equal(t, drain.Wait(), 0, drain.Output())
	assert.Equal(t, podaudit.CountWebhookCalls(t, d.sandbox.clients["use1"]).Admitted, before.Admitted+1)
	d.waitForPodReadiness("use1", "cut-0", true)
	d.waitForCoordinatedDrains()
	d.expectEmptyPlan()
	d.checkUnadmittedEvictionIsReported()
}

// checkUnadmittedEvictionIsReported loses a first request while all replicas are ready, which only the failure policy Fail would deny.
func (d *testDeployment) checkUnadmittedEvictionIsReported() {
	t := d.t
	t.Helper()
	assert.Equal(t, len(d.readDrainHealth("use1").Unadmitted), 0)
	d.waitForWebhookHold("use1", false)
	d.degradeWebhookLink("use1", "1")
	d.cordonCluster("use1")
	uid := d.getPodInUse1("cut-1").UID
	d.evictEventually("use1", "cut-1")
	d.degradeWebhookLink("use1", "0")
	d.waitForCondition("the report of the eviction", func(context.Context) (bool, error) {
		h := d.readDrainHealth("use1")
		return h.State == drains.Degraded && len(h.Unadmitted) == 1 && h.Unadmitted[0].UID == string(uid), nil
	})

	// That replica stays down. Both ways around the webhook end its block.
	d.waitForWebhookHold("usw1", true)
	d.kubectlIn("usw1", "annotate", "pod", "cut-1", drains.AllowAnnotation+"=true")
	d.evictEventually("usw1", "cut-1")
	d.waitForWebhookHold("euw1", true)
	d.kubectlIn("euw1", "delete", "validatingwebhookconfiguration", drains.QualifiedName("cut", "cut"))
	d.waitForWebhookHold("euw1", false)
	d.evictEventually("euw1", "cut-1")
	assert.Equal(t, len(d.readDrainHealth("usw1").Unadmitted), 0)
}

func (d *testDeployment) kubectlIn(cluster string, args ...string) string {
	d.t.Helper()
	return d.sandbox.kubectl(d.t, "", append([]string{"--context", cluster, "-n", d.settings.Name}, args...)...)
}

func (d *testDeployment) cordonCluster(cluster string) (uncordon func()) {
	d.t.Helper()
	d.kubectlIn(cluster, "cordon", "-l", "kubernetes.io/hostname")
	uncordon = func() { // it also runs after the test's context is cancelled
		_, err := subprocess.Output(exec.Command(kubectlPath(d.t), "--kubeconfig", d.sandbox.kubeconfig, "--context", cluster,
			"uncordon", "-l", "kubernetes.io/hostname"))
		assert.Check(d.t, err)
	}
	d.t.Cleanup(uncordon)
	return uncordon
}

// degradeWebhookLink adds 100 ms in each direction, and cuts the connection with that probability whenever it carries data.
func (d *testDeployment) degradeWebhookLink(cluster, cuts string) {
	d.t.Helper()
	d.kubectlIn(cluster, "annotate", "--overwrite", "service", regions.EvictionWebhookName(d.settings.Name),
		"sandbox.quorate.dev/link-delay=100ms", "sandbox.quorate.dev/link-cuts="+cuts)
}

func (d *testDeployment) waitForWebhookHold(cluster string, isHeld bool) {
	d.t.Helper()
	d.waitForCondition("a change of the block in "+cluster, func(ctx context.Context) (bool, error) {
		name := d.settings.Name
		pdb, err := d.sandbox.clients[cluster].PolicyV1().PodDisruptionBudgets(name).Get(ctx, name, metav1.GetOptions{})
		return err == nil && isHeld == slices.ContainsFunc(pdb.Status.Conditions, func(c metav1.Condition) bool {
			return strings.HasPrefix(c.Type, "quorate.dev/BlockedByWebhook") && time.Since(c.LastTransitionTime.Time) < drains.BlockDuration
		}), err
	})
}

func (d *testDeployment) evictEventually(cluster, pod string) {
	d.t.Helper()
	d.waitForCondition("the eviction of "+cluster+"/"+pod, func(ctx context.Context) (bool, error) {
		if err := d.requestEviction(ctx, cluster, pod); !apierrors.IsTooManyRequests(err) {
			return true, err
		}
		time.Sleep(time.Second)
		return false, nil
	})
}

func (d *testDeployment) readDrainHealth(cluster string) drains.Health {
	d.t.Helper()
	var status struct {
		Clusters []struct {
			Name   string
			Drains drains.Health
		}
	}
	d.runForJSON(&status, 0, "status", "--timeout", "30s")
	for _, c := range status.Clusters {
		if c.Name == cluster {
			return c.Drains
		}
	}
	return drains.Health{}
}
