package e2e

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	applyadmissionv1 "k8s.io/client-go/applyconfigurations/admissionregistration/v1"
	applymetav1 "k8s.io/client-go/applyconfigurations/meta/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/kube"
)

// platformDeployment is a deployment on imitated clusters, whose kubeconfig has the platform's context names.
type platformDeployment struct {
	*testDeployment
	platform platform
	clusters []*imitatedCluster
}

// The first-deployment guide works on an imitation of each platform, with the eviction webhook, and the platform's own writes cause no
// diff. The sandbox simulates only CockroachDB, so PostgreSQL is followed until its pods run on their volumes.
func TestPlatforms(t *testing.T) {
	t.Parallel()
	sandbox := newEmptySandbox(t)
	for _, p := range platforms() {
		if !p.sampled && !variants.All {
			continue
		}
		t.Run(p.name+"/postgres", func(t *testing.T) {
			d := sandbox.imitate(t, p, "pg-"+p.name)
			d.generateTopology("postgres", "quorate.test/postgres-patroni:17.12")
			d.checkPitfallIsReported()
			d.runPreflight(0, "--probe-image", "quorate.test/quorate:dev")
			d.checkPostgresPodsStart()
		})
		if p.pitfall != nil && p.pitfall.event != "" && variants.All {
			t.Run(p.name+"/pitfall", func(t *testing.T) {
				d := sandbox.imitate(t, p, "no-"+p.name)
				d.generateTopology("postgres", "quorate.test/postgres-patroni:17.12")
				d.editSpec(map[string]any{p.pitfall.field: p.pitfall.value})
				apply := d.startQuorate("apply", "--auto-approve", "--skip-preflight")
				apply.waitForProgress(t, p.pitfall.event)
				_ = apply.Signal(syscall.SIGINT) // it may already have stopped
				apply.Wait()
			})
		}
		t.Run(p.name+"/cockroachdb", func(t *testing.T) {
			d := sandbox.imitate(t, p, "db-"+p.name)
			d.generateTopology("cockroachdb", "cockroachdb/cockroach:v25.4.0")
			d.runPreflight(0)
			d.mustApply()
			d.expectEmptyPlanAfterRewrites()
			d.waitForCoordinatedDrains()
			if p.name == "aks" {
				d.checkUpgradeFromNamespaceSelector()
			}
			if p.admit != nil && variants.All { // an update compares the planned pod template with the admitted one
				d.editSpec(map[string]any{"image": "cockroachdb/cockroach:v25.4.1"})
				d.mustApply()
				d.expectEmptyPlanAfterRewrites()
			}
			d.checkWebhookAdmitsEviction()
		})
	}
}

// generateTopology runs init, and follows its remedy if the row has one.
func (d *platformDeployment) generateTopology(profile, image string) {
	d.t.Helper()
	name := d.settings.Name
	args := []string{"init", "--profile", profile, "--name", name, "--dns-zone", name + ".db.internal", "--image", image}
	args = append(args, "--registry", "quorate.test")
	if remedy := d.platform.remedy; remedy != nil {
		first := d.expectExit(10, args...)
		for _, text := range remedy.mentions {
			if !strings.Contains(first.stdout+first.stderr, text) {
				d.t.Errorf("init does not name %s:\n%s%s", text, first.stdout, first.stderr)
			}
		}
		for _, c := range d.clusters {
			if remedy.change != nil {
				remedy.change(c)
			}
			for _, flag := range remedy.flags {
				args = append(args, c.expand(flag, ""))
			}
		}
		if err := os.RemoveAll(d.topologyPath()); err != nil {
			d.t.Fatal(err)
		}
	}
	d.expectExit(0, args...)
	d.useLoopbackAPIServers()
	d.editSpec(map[string]any{
		"rollout.soak": "100ms", "rollout.canary.soak": "100ms", "rollout.gateInterval": "400ms", "rollout.timeout": "3m",
	})
	d.editSpec(d.platform.spec)
}

// useLoopbackAPIServers checks that init has given the pods the API server's own address, where the clusters are not marked as sandboxes.
// It then removes that address, because the sandbox does not route it.
func (d *platformDeployment) useLoopbackAPIServers() {
	d.t.Helper()
	for _, c := range d.clusters {
		if c.restoreMarker == nil {
			continue
		}
		c.restoreMarker()
		slice, err := c.client.DiscoveryV1().EndpointSlices("default").Get(d.t.Context(), "kubernetes", metav1.GetOptions{})
		c.must(err)
		text, err := os.ReadFile(d.topologyPath())
		c.must(err)
		address := fmt.Sprintf("https://%s:%d", slice.Endpoints[0].Addresses[0], *slice.Ports[0].Port)
		lines := strings.Split(string(text), "\n")
		at := slices.IndexFunc(lines, func(l string) bool { return strings.Contains(l, "apiServer: ") && strings.Contains(l, address) })
		if at < 0 {
			d.t.Fatalf("the topology has no apiServer %s:\n%s", address, text)
		}
		c.must(os.WriteFile(d.topologyPath(), []byte(strings.Join(slices.Delete(lines, at, at+1), "\n")), 0o600))
	}
}

// editSpec sets fields at dotted paths under spec, and returns a function that restores the file.
func (d *platformDeployment) editSpec(fields map[string]any) (restore func()) {
	d.t.Helper()
	must := d.clusters[0].must
	before, err := os.ReadFile(d.topologyPath())
	must(err)
	var topology map[string]any
	must(yaml.Unmarshal(before, &topology))
	for path, value := range fields {
		setField(topology, "spec."+path, value)
	}
	after, err := yaml.Marshal(topology)
	must(err)
	must(os.WriteFile(d.topologyPath(), after, 0o600))
	return func() { must(os.WriteFile(d.topologyPath(), before, 0o600)) }
}

func (d *platformDeployment) checkPitfallIsReported() {
	d.t.Helper()
	pitfall := d.platform.pitfall
	if pitfall == nil {
		return
	}
	defer d.editSpec(map[string]any{pitfall.field: pitfall.value})()
	failed, _ := d.runPreflight(12)
	reported := slices.DeleteFunc(slices.Clone(failed), func(check string) bool { return !strings.HasSuffix(check, "/"+pitfall.check) })
	if len(reported) != len(clusterNames) {
		d.t.Errorf("with %s: %v, preflight fails for %q, want %s in every cluster", pitfall.field, pitfall.value, failed, pitfall.check)
	}
}

// rewriteAsUpgradedPlatform changes every value that the platform writes, and waits for its controllers.
func (d *platformDeployment) rewriteAsUpgradedPlatform() {
	d.t.Helper()
	for _, c := range d.clusters {
		c.version.Add(1)
		c.waitUntil("the platform's controllers", func(ctx context.Context) (bool, error) { return c.reconcile(ctx) == nil, nil })
	}
}

func (d *platformDeployment) expectEmptyPlanAfterRewrites() {
	d.t.Helper()
	d.expectEmptyPlan()
	d.rewriteAsUpgradedPlatform()
	d.expectEmptyPlan()
}

func (d *platformDeployment) listReplicaPods(ctx context.Context, c *imitatedCluster) []corev1.Pod {
	pods, err := c.client.CoreV1().Pods(c.namespace).List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/component=database"})
	c.must(err)
	return pods.Items
}

// checkPostgresPodsStart interrupts the installation once every cluster runs a replica, which needs admission, a node and both volumes.
// The objects that exist by then must have no diff, and the API servers must accept the others.
func (d *platformDeployment) checkPostgresPodsStart() {
	d.t.Helper()
	apply := d.startQuorate("apply", "--auto-approve")
	defer func() {
		if d.t.Failed() {
			d.t.Log(apply.Output())
		}
	}()
	for _, c := range d.clusters {
		c.waitUntil("a running replica", func(ctx context.Context) (bool, error) {
			hasExited := apply.HasExited()
			if slices.ContainsFunc(d.listReplicaPods(ctx, c), func(p corev1.Pod) bool { return p.Status.Phase == corev1.PodRunning }) {
				return true, nil
			}
			if hasExited {
				return false, fmt.Errorf("apply exited with code %d", apply.Wait())
			}
			return false, nil
		})
	}
	_ = apply.Signal(syscall.SIGINT) // it may already have failed to query the database
	apply.Wait()
	d.rewriteAsUpgradedPlatform()
	r := d.runQuorate("plan", "--output", "json")
	plan, err := planner.Decode([]byte(r.stdout))
	isDeferred := r.code == 17 // the simulated pods answer no query
	if err != nil || r.code != 0 && !isDeferred || len(plan.Refusals)+len(plan.UnavailableClusters()) > 0 {
		d.t.Fatalf("plan: exit %d, %v\n%s%s", r.code, err, r.stdout, r.stderr)
	}
	for _, change := range plan.Objects {
		if change.Action != planner.ActionCreate {
			d.t.Errorf("%s: %s %s: %v", change.Cluster, change.Action, change.Object, change.Fields)
		}
	}
}

// checkUpgradeFromNamespaceSelector gives the webhook the selector that 1fcec4ee applied, and lets the platform rewrite it.
func (d *platformDeployment) checkUpgradeFromNamespaceSelector() {
	d.t.Helper()
	name, before := d.settings.Name, d.podUIDs()
	for _, c := range d.clusters {
		api := c.client.AdmissionregistrationV1().ValidatingWebhookConfigurations()
		live, err := api.Get(d.t.Context(), drains.QualifiedName(name, name), metav1.GetOptions{})
		c.must(err)
		previous, err := applyadmissionv1.ExtractValidatingWebhookConfiguration(live, kube.ManagerQuorate)
		c.must(err)
		webhook := &previous.Webhooks[0]
		webhook.NamespaceSelector = applymetav1.LabelSelector().WithMatchLabels(map[string]string{corev1.LabelMetadataName: name})
		webhook.MatchConditions = nil
		webhook.WithMatchConditions(applyadmissionv1.MatchCondition().WithName("replicas").
			WithExpression(fmt.Sprintf("request.name.matches('^(%s|%s.*-[0-9]+)$')", drains.ProbeName(name), name)))
		_, err = api.Apply(d.t.Context(), previous, metav1.ApplyOptions{FieldManager: kube.ManagerQuorate, Force: true})
		c.must(err)
	}
	d.rewriteAsUpgradedPlatform()
	d.expectExit(2, "plan", "--detailed-exitcode")
	d.mustApply()
	d.expectEmptyPlanAfterRewrites()
	if !maps.Equal(before, d.podUIDs()) {
		d.t.Error("the upgrade replaced pods")
	}
}

func (d *platformDeployment) checkWebhookAdmitsEviction() {
	d.t.Helper()
	c := d.clusters[0]
	if err := d.requestEviction(d.t.Context(), c.name, drains.ProbeName(d.settings.Name)); !apierrors.IsForbidden(err) {
		d.t.Errorf("the webhook did not deny its probe: %v", err)
	}
	pod := d.listReplicaPods(d.t.Context(), c)[0].Name
	c.waitUntil("the eviction of "+pod, func(ctx context.Context) (bool, error) {
		err := d.requestEviction(ctx, c.name, pod)
		if apierrors.IsTooManyRequests(err) {
			return false, nil
		}
		return true, err
	})
}
