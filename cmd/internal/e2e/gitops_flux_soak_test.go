//go:build soak

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// reconciledRepository has Flux reconciling usw1 continuously. Argo CD syncs the other clusters as in gitOpsRepository.
type reconciledRepository struct {
	gitOpsRepository
	flux *subprocess.Process
}

// commitSpec renders the topology with scale-in protection and further lines of spec. Like a commit, it replaces all files at once.
func (r *reconciledRepository) commitSpec(lines string) {
	r.t.Helper()
	r.writeSpec(lines)
	dir, link := r.t.TempDir(), filepath.Join(r.dir, "next")
	r.expectExit(0, "render", "-o", dir)
	assert.NilError(r.t, os.Symlink(dir, link))
	assert.NilError(r.t, os.Rename(link, filepath.Join(r.dir, "rendered")))
}

func (r *reconciledRepository) writeSpec(lines string) {
	r.t.Helper()
	r.writeSizeWithScaleInProtection("1Gi")
	assert.NilError(r.t, os.WriteFile(r.topologyPath(), []byte(mustReadFile(r.t, r.topologyPath())+lines), 0o600))
}

func (r *reconciledRepository) syncArgoCD() {
	r.t.Helper()
	r.sync("use1")
	r.sync("euw1")
}

// expectFluxSucceeds waits for a round that starts after the call.
func (r *reconciledRepository) expectFluxSucceeds() {
	r.t.Helper()
	rounds := strings.Count(r.flux.Output(), "\n")
	r.waitForCondition("two rounds of Flux", func(context.Context) (bool, error) {
		return strings.Count(r.flux.Output(), "\n") >= rounds+2, nil
	})
	assert.Assert(r.t, !strings.Contains(r.flux.Output(), " failed: "), r.flux.Output())
}

func (r *reconciledRepository) kubectlIn(cluster, stdin string, args ...string) string {
	r.t.Helper()
	return r.sandbox.kubectl(r.t, stdin, append([]string{"--context", cluster, "-n", r.settings.Name}, args...)...)
}

func (r *reconciledRepository) changePolicy(verb string) {
	r.t.Helper()
	policy := strings.ReplaceAll(mustReadFile(r.t, pipelineExamples+"only-quorate-scales.yaml"), "bank", r.settings.Name)
	for _, cluster := range clusterNames {
		r.kubectlIn(cluster, policy, verb, "-f", "-")
	}
}

// The procedures of the GitOps guide, from controllers that sync spec.replicas and protect nothing to an uninstallation.
func TestGitOpsProceduresWithReconcilingFlux(t *testing.T) {
	t.Parallel()
	r := &reconciledRepository{gitOpsRepository: gitOpsRepository{newTestDeployment(t, sharedSandbox(t, "gate-on"), "reconciled")}}
	r.settings.Spec = renewalSpec
	r.changePolicy("create")
	r.commitSpec("")
	r.mustApply()
	r.handOverReplicas()
	r.addAndRemoveFields()
	r.expectJobSurvivesSync()

	r.kubectlIn("usw1", "", "patch", "statefulset", r.settings.Name, "--type", "merge", "-p", `{"spec":{"replicas":3}}`)
	r.expectFluxSucceeds()
	assert.Equal(t, r.statefulSetField("usw1", ".spec.replicas"), "3")
	r.settings.Replicas["usw1"] = 3
	r.commitSpec("")
	r.syncArgoCD()
	r.mustApply()
	r.changePolicy("delete")
	r.scaleDownInWorkflow()

	assert.Equal(t, r.planOf(12, "destroy", "--auto-approve").Refusals[0].Code, "gitops-not-suspended")
	stopFlux(t, r.flux)
	r.expectExit(0, "destroy", "--auto-approve", "--gitops-suspended")
	for _, cluster := range clusterNames {
		assert.Equal(t, r.kubectlIn(cluster, "", "get", "statefulsets,pods,services,poddisruptionbudgets", "-o", "name"), "", cluster)
	}
}

// handOverReplicas starts with spec.replicas in Argo CD's last-applied annotation in use1, and with Flux as its only owner in usw1.
func (r *reconciledRepository) handOverReplicas() {
	t, name := r.t, r.settings.Name
	podEvents := podaudit.StartRecording(t, r.sandbox.clients, name)
	unpatched, overlay := filepath.Join(r.dir, "unpatched.yaml"), filepath.Join(r.dir, "rendered", "overlays", "use1")
	assert.NilError(t, os.WriteFile(unpatched, []byte("metadata: {name: bank, namespace: flux-system}"), 0o600))
	assert.Assert(t, cmp.Contains(r.reconcileOnce(unpatched), "round 1 ok"))
	r.kubectlIn("usw1", "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: "+name+"}, spec: {updateStrategy: {rollingUpdate: "+
		"{partition: 2}}}}", "apply", "--server-side", "--field-manager", "quorate-rollout", "-f", "-")
	r.sandbox.kubectl(t, "", "--context", "use1", "apply", "--field-manager", "argocd-controller", "-k", overlay)

	notes := strings.Join(r.mustPlan().Notes, "\n")
	for _, annotation := range []string{"ssa: Merge", "last-applied-configuration"} {
		assert.Check(t, cmp.Contains(notes, annotation))
	}
	r.writeTopology(func(s *topologySettings) { s.Replicas = replicasPerCluster(3) })
	var refused []string
	for _, refusal := range r.planOf(12, "plan", "--assume-sync").Refusals {
		refused = append(refused, refusal.Cluster+" "+refusal.Code)
	}
	assert.DeepEqual(t, slices.Sorted(slices.Values(refused)), []string{"use1 sync-manages-replicas", "usw1 sync-manages-replicas"})
	r.settings.Replicas = replicasPerCluster(2)
	r.writeSpec("")

	// Adding the patch without a hand-over would leave one replica, which the policy prevents.
	assert.Assert(t, cmp.Contains(r.reconcileOnce(pipelineExamples+"flux.yaml"), "only-quorate-scales"))
	denied := subprocess.Run(t, exec.CommandContext(t.Context(), kubectlPath(t), "--kubeconfig", r.sandbox.kubeconfig, "--context", "use1",
		"apply", "--field-manager", "argocd-controller", "-k", r.writeGitOpsKustomization("argocd", overlay)))
	assert.Assert(t, cmp.Contains(denied.Stderr, "only-quorate-scales"))

	r.mustApply()
	for _, cluster := range clusterNames {
		r.kubectlIn(cluster, "", "annotate", "statefulset", name, "kubectl.kubernetes.io/last-applied-configuration-")
	}
	r.flux = r.startFlux(pipelineExamples + "flux.yaml")
	r.syncArgoCD()
	r.expectFluxSucceeds()
	r.expectNoDriftOrWarnings()
	podEvents.Close()
	assert.DeepEqual(t, replicasWithRecreatedPods(podEvents), []string(nil))
}

// expectJobSurvivesSync checks that the controllers revert neither the tokens nor the record of a Job.
func (r *reconciledRepository) expectJobSurvivesSync() {
	for _, cluster := range clusterNames {
		job := r.runRenewalJob(cluster)
		assert.Equal(r.t, job.Code, 0, job.Stderr)
	}
	r.syncArgoCD()
	r.expectFluxSucceeds()
	for _, cluster := range clusterNames {
		assert.Check(r.t, cmp.Contains(r.sandbox.kubectl(r.t, "", "--context", cluster, "-n", "quorate-"+r.settings.Name+"-jobs", "get",
			"configmap", "quorate-renewal", "-o", `jsonpath={.data.jobs\.json}`), `"succeeded"`), cluster)
	}
	r.expectNoDriftOrWarnings()
}

// addAndRemoveFields removes fields that only the controllers own. Removing a default value restarts nothing.
func (r *reconciledRepository) addAndRemoveFields() {
	const (
		patches   = "  patches:\n  - target: {kind: StatefulSet}\n    patch: |\n"
		variable  = "      - {op: add, path: /spec/template/spec/containers/0/env/1, value: {name: REMOVABLE, value: a}}\n"
		defaulted = "      - {op: add, path: /spec/template/spec/schedulerName, value: default-scheduler}\n"
	)
	saved := filepath.Join(r.dir, "update.plan")
	for _, change := range []struct {
		spec, image string
		restarts    int
	}{{patches + variable + defaulted, "v25.4.1", 6}, {patches + variable, "v25.4.1", 0}, {"", "v25.4.1", 6}} {
		upgrades := r.settings.Image != change.image
		r.settings.Image = change.image
		r.writeSpec(change.spec)
		assert.Equal(r.t, r.planOf(0, "plan", "--assume-sync", "-o", saved).Summary.Disruptive, change.restarts)
		r.expectRestarts(change.restarts, func() {
			r.commitSpec(change.spec)
			r.syncArgoCD()
			r.expectExit(0, "apply", saved, "--wait-for-sync", "--sync-timeout", "3m")
		})
		r.expectNoDriftOrWarnings()
		if upgrades {
			assert.Assert(r.t, cmp.Contains(r.planOf(12, "rollback", "--dry-run").Refusals[0].Hint, "--wait-for-sync"))
		}
	}
}

func (r *reconciledRepository) scaleDownInWorkflow() {
	t, p := r.t, newWorkflowRunner(r.t, "github-gitops.yaml")
	p.env = append(p.env, "XDG_STATE_HOME="+filepath.Join(r.dir, "state"))
	assert.NilError(t, os.Symlink(testEnv.quorate, filepath.Join(p.githubDir, "quorate")))
	p.expressions["secrets.APPLY_KUBECONFIG"] = mustReadFile(t, r.sandbox.kubeconfig)
	r.grantRBACMode("plan", "reconciled-planner")
	p.expressions["secrets.PLAN_KUBECONFIG"] = mustReadFile(t, r.writeKubeconfigAs("reconciled-planner"))
	r.settings.Replicas["usw1"] = 2
	r.writeSpec("")
	p.commitFile("bank/bank.yaml", mustReadFile(t, r.topologyPath()))
	r.expectExit(0, "render", "-o", filepath.Join(p.checkoutDir, "rendered"))
	p.commitFile("README.md", "")
	code, output := p.runJob("plan")
	assert.Assert(t, code == 12 && strings.Contains(output, "removal-not-allowed"), output)

	p.approveRemoval("usw1")
	code, output = p.runJob("plan")
	assert.Assert(t, code == 0 && !strings.Contains(output, "--read-only"), output)
	r.commitSpec("")
	r.syncArgoCD()
	code, output = p.runJob("apply")
	assert.Equal(t, code, 0, output)
	r.expectFluxSucceeds()
	assert.Equal(t, r.statefulSetField("usw1", ".spec.replicas"), "2")
	r.expectNoDriftOrWarnings()
}
