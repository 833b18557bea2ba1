package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/cmd/internal/gitsync"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
)

const pipelineExamples = "../../../docs/examples/pipelines/"

// writeGitOpsKustomization combines an overlay with the patches of the Argo CD or Flux example, and returns the directory.
func (d *testDeployment) writeGitOpsKustomization(name, overlay string, extraPatches ...map[string]any) string {
	d.t.Helper()
	text, err := os.ReadFile(pipelineExamples + name + ".yaml")
	assert.NilError(d.t, err)
	type patches []map[string]any
	var example struct {
		Spec struct {
			Patches    patches // Flux
			SyncPolicy struct{ PreserveResourcesOnDeletion bool }
			Template   struct {
				Spec struct {
					Source struct{ Kustomize struct{ Patches patches } }
				}
			}
		}
	}
	assert.NilError(d.t, yaml.Unmarshal(text, &example))
	assert.Equal(d.t, example.Spec.SyncPolicy.PreserveResourcesOnDeletion, name == "argocd")
	applied := slices.Concat(example.Spec.Patches, example.Spec.Template.Spec.Source.Kustomize.Patches)
	assert.Assert(d.t, len(applied) > 0, "%s has no patches", name)
	dir := filepath.Join(d.dir, name)
	assert.NilError(d.t, os.MkdirAll(dir, 0o750))
	resource, err := filepath.Rel(dir, overlay)
	assert.NilError(d.t, err)
	kustomization, err := yaml.Marshal(map[string]any{"resources": []string{resource}, "patches": append(applied, extraPatches...)})
	assert.NilError(d.t, err)
	assert.NilError(d.t, os.WriteFile(filepath.Join(dir, "kustomization.yaml"), kustomization, 0o600))
	d.expectReplicasAndPartitionUnset(dir)
	return dir
}

func (d *testDeployment) expectReplicasAndPartitionUnset(dir string) {
	d.t.Helper()
	sets := 0
	for text := range strings.SplitSeq(d.sandbox.kubectl(d.t, "", "kustomize", dir), "\n---\n") {
		var object struct {
			Kind string
			Spec struct {
				Replicas       *int
				UpdateStrategy struct{ RollingUpdate *struct{ Partition *int } }
			}
		}
		assert.NilError(d.t, yaml.Unmarshal([]byte(text), &object))
		if object.Kind == "StatefulSet" {
			sets++
			rolling := object.Spec.UpdateStrategy.RollingUpdate
			assert.Assert(d.t, object.Spec.Replicas == nil && (rolling == nil || rolling.Partition == nil), text)
		}
	}
	assert.Equal(d.t, sets, 1)
}

// gitOpsRepository stands in for a Git repository and its controllers: Argo CD with client-side apply and label tracking in use1, Flux in
// usw1, and Argo CD with server-side apply in euw1.
type gitOpsRepository struct{ *testDeployment }

// These patches give the ServiceAccount in every cluster, and the pods in usw1, a field that a later commit removes.
const (
	removableSecretPatch = `  patches: [{target: {kind: ServiceAccount}, patch: ` +
		`"- {op: add, path: /imagePullSecrets, value: [{name: removable}]}"}]` + "\n"
	removableEnvPatch = `patches: [{target: {kind: StatefulSet}, patch: ` +
		`"- {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: REMOVABLE, value: a}}"}], `
)

// commit renders the topology with the given image.
func (r gitOpsRepository) commit(image string, withRemovableFields bool) {
	r.t.Helper()
	r.writeTopology(func(s *topologySettings) { s.Image = image })
	if withRemovableFields {
		text, err := os.ReadFile(r.topologyPath())
		assert.NilError(r.t, err)
		patched := strings.Replace(string(text), "{name: usw1, ", "{name: usw1, "+removableEnvPatch, 1) + removableSecretPatch
		assert.NilError(r.t, os.WriteFile(r.topologyPath(), []byte(patched), 0o600))
	}
	r.expectExit(0, "render", "-o", filepath.Join(r.dir, "rendered"))
}

var buildFlux = sync.OnceValues(func() (string, error) {
	binary := filepath.Join(filepath.Dir(testEnv.quorate), "flux")
	_, err := subprocess.Output(exec.Command("go", "-C", "flux", "build", "-ldflags=-s -w", "-o", binary, "."))
	return binary, err
})

// startFlux reconciles usw1 with Flux's apply library, and returns after the first round.
func (r gitOpsRepository) startFlux(kustomization string) *subprocess.Process {
	r.t.Helper()
	binary, err := buildFlux()
	assert.NilError(r.t, err)
	flux := subprocess.Start(r.t, exec.CommandContext(r.t.Context(), binary, "--kubeconfig", r.sandbox.kubeconfig, "--context", "usw1",
		"--path", filepath.Join(r.dir, "rendered", "overlays", "usw1"), "--kustomization", kustomization))
	flux.WaitForOutput(r.t, "round 1 ", "\n")
	return flux
}

func stopFlux(t *testing.T, flux *subprocess.Process) {
	t.Helper()
	assert.NilError(t, flux.Signal(syscall.SIGTERM))
	assert.Equal(t, flux.Wait(), 0, flux.Output())
}

func (r gitOpsRepository) reconcileOnce(kustomization string) (output string) {
	r.t.Helper()
	flux := r.startFlux(kustomization)
	stopFlux(r.t, flux)
	return flux.Output()
}

// sync applies a cluster's overlay with its controller's field manager and tracking metadata. Flux's library is slow to compile, so
// kubectl stands in for it without the soak tag.
func (r gitOpsRepository) sync(cluster string) {
	r.t.Helper()
	if cluster == "usw1" && variants.All {
		assert.Assert(r.t, cmp.Contains(r.reconcileOnce(pipelineExamples+"flux.yaml"), "round 1 ok"))
		return
	}
	example, mark := "argocd", `annotations: {argocd.argoproj.io/tracking-id: bank}`
	args := []string{"--context", cluster, "apply", "--field-manager", "argocd-controller"}
	if cluster == "usw1" {
		example, mark, args[len(args)-1] = "flux", `labels: {kustomize.toolkit.fluxcd.io/name: bank}`, "kustomize-controller"
	}
	if cluster == "use1" {
		mark = `labels: {app.kubernetes.io/instance: bank-use1}`
	} else {
		args = append(args, "--server-side", "--force-conflicts")
	}
	dir := r.writeGitOpsKustomization(example, filepath.Join(r.dir, "rendered", "overlays", cluster), map[string]any{
		"target": map[string]any{"name": ".*"}, "patch": "{kind: Any, metadata: {name: any, " + mark + "}}",
	})
	r.sandbox.kubectl(r.t, "", append(args, "-k", dir)...)
}

// laggingClusters checks once, and returns the clusters that the timeout names.
func (r gitOpsRepository) laggingClusters() []string {
	r.t.Helper()
	var event gitsync.Event
	r.runForJSON(&event, 20, "apply", "--auto-approve", "--wait-for-sync", "--sync-timeout", "0s")
	assert.Equal(r.t, event.State, gitsync.StateTimedOut)
	return lists.Map(event.Clusters, func(c gitsync.ClusterLag) string { return c.Cluster })
}

// startApply starts a command and returns once it waits for the sync.
func (r gitOpsRepository) startApply(args ...string) *subprocess.Process {
	r.t.Helper()
	args = append([]string{"apply", "--wait-for-sync", "--output", "json"}, args...)
	p := subprocess.Start(r.t, r.quorateCommand(r.t.Context(), args...))
	p.WaitForOutput(r.t, "", `"state":"waiting"`)
	return p
}

func (r gitOpsRepository) planOf(exitCode int, args ...string) planner.Plan {
	r.t.Helper()
	var line struct{ Plan planner.Plan }
	if args[0] == "plan" { // other commands wrap the plan in an event
		r.runForJSON(&line.Plan, exitCode, args...)
	} else {
		r.runForJSON(&line, exitCode, args...)
	}
	return line.Plan
}

// expectNoDriftOrWarnings also checks that the examples have all the annotations that a plan asks for.
func (r gitOpsRepository) expectNoDriftOrWarnings() {
	r.t.Helper()
	notes := strings.Join(r.planOf(0, "plan", "--detailed-exitcode").Notes, "\n")
	assert.Check(r.t, !strings.Contains(notes, "gitops.md") && !strings.Contains(notes, "spec.replicas"), notes)
}

func (r gitOpsRepository) expectRefusedAtOnce(code string) {
	r.t.Helper()
	refusals := r.planOf(12, "apply", "--auto-approve", "--wait-for-sync").Refusals
	assert.Assert(r.t, slices.ContainsFunc(refusals, func(f planner.Refusal) bool { return f.Code == code }), refusals)
}

func (r gitOpsRepository) statefulSetField(cluster, path string) string {
	r.t.Helper()
	return r.sandbox.kubectl(r.t, "", "--context", cluster, "-n", r.settings.Name, "get", "statefulset", r.settings.Name,
		"--show-managed-fields", "-o", "jsonpath={"+path+"}")
}

// expectRestarts runs a rollout, and checks that it restarts n replicas, one at a time.
func (r gitOpsRepository) expectRestarts(n int, rollOut func()) {
	r.t.Helper()
	before, podEvents := len(r.journalEntries()), podaudit.StartRecording(r.t, r.sandbox.clients, r.settings.Name)
	rollOut()
	podEvents.Close()
	order := podEvents.AssertOneDownAtATime(r.t, r.journalEntries()[before:])
	assert.Equal(r.t, len(lists.SortedUnique(order)), n, "updated replicas: %v", order)
}

// A sync as in the Argo CD and Flux examples restarts no pod. `apply --wait-for-sync` writes nothing until the last cluster has synced,
// and then rolls out one replica at a time.
func TestOverlaysAppliedByGitOpsTools(t *testing.T) {
	t.Parallel()
	r := gitOpsRepository{newTestDeployment(t, sharedSandbox(t, "gate-on"), "gitops")}
	r.commit("v25.4.0", true)
	r.expectRefusedAtOnce("sync-first-installation")
	r.mustApply()
	for _, cluster := range []string{"use1", "usw1", "euw1"} {
		r.sync(cluster)
	}

	r.expectRestarts(6, func() {
		r.commit("v25.4.1", true)
		saved, entries := filepath.Join(r.dir, "update.plan"), len(r.journalEntries())
		r.expectExit(0, "plan", "--assume-sync", "-o", saved)
		r.sync("usw1")
		assert.DeepEqual(t, r.laggingClusters(), []string{"use1", "euw1"})
		apply := r.startApply(saved)
		r.sync("use1")
		apply.WaitForOutput(t, "", `"clusters":[{"cluster":"euw1"`)
		assert.Equal(t, len(r.journalEntries()), entries)
		assert.Assert(t, cmp.Contains(r.statefulSetField("euw1", ".spec.template.spec.containers[0].image"), ":v25.4.0"))
		for _, c := range r.readStatus(0).Clusters {
			assert.Assert(t, !c.Lease.Held, "%s: the wait holds the lock", c.Name)
		}
		r.sync("euw1")
		assert.Equal(t, apply.Wait(), 0, apply.Output())
	})
	owned := r.statefulSetField("usw1", `.metadata.managedFields[?(@.manager=="quorate")].fieldsV1`)
	assert.Assert(t, strings.Contains(owned, `"f:template"`) && !strings.Contains(owned, `"f:image"`), "quorate owns %s", owned)

	// This commit only removes fields that quorate has co-owned since the installation. Flux does not sync until quorate releases them.
	r.expectRestarts(2, func() {
		r.commit("v25.4.1", false)
		assert.Check(t, cmp.Equal(r.planOf(0, "plan", "--assume-sync").Summary.Disruptive, 2))
		apply := r.startApply("--auto-approve")
		assert.Assert(t, cmp.Contains(apply.Output(), `{"cluster":"use1"`))
		r.sync("use1")
		r.sync("euw1")
		apply.WaitForOutput(t, "releases its ownership", `"reason":"differs"`)
		r.sync("usw1")
		assert.Equal(t, apply.Wait(), 0, apply.Output())
	})
	for _, cluster := range []string{"use1", "usw1", "euw1"} {
		live := r.sandbox.kubectl(t, "", "--context", cluster, "-n", "gitops", "get", "serviceaccounts,pods", "-o",
			"jsonpath={.items[*].imagePullSecrets} {.items[*].spec.containers[*].env[*].name}")
		assert.Check(t, live != "" && !strings.Contains(strings.ToUpper(live), "REMOVABLE"), "%s: %s", cluster, live)
	}
	r.expectSteadyState()
	r.expectExit(0, "plan", "--assume-sync", "--detailed-exitcode")
	r.expectNoDriftOrWarnings()

	// A plain `kubectl apply -k`, which also sets spec.replicas, restarts no pod either.
	r.commit("v25.4.2", false)
	r.sandbox.kubectl(t, "", "--context", "use1", "apply", "-k", filepath.Join(r.dir, "rendered", "overlays", "use1"))
	assert.Equal(t, r.statefulSetField("use1", ".spec.updateStrategy.rollingUpdate.partition"), "2")
	interrupted := r.startApply("--auto-approve")
	assert.NilError(t, interrupted.Signal(syscall.SIGINT))
	assert.Equal(t, interrupted.Wait(), 14, interrupted.Output())
	r.writeTopology(func(s *topologySettings) { s.Storage = "2Gi" })
	r.expectRefusedAtOnce("sync-creates-statefulset")
}
