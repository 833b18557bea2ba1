package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
)

// The example in docs/examples/terraform-sandbox creates the clusters and the database in one apply, rolls out a changed patch file
// despite an interrupt, and destroys the database before the clusters: only as its owner, and without the topology file.
func TestTerraformLifecycle(t *testing.T) {
	t.Parallel()
	tf := newTerraformSandboxExample(t)
	d := tf.deployment
	tf.expectPlan(map[string]string{
		"data.external.installed": "read",
		"terraform_data.clusters": "create", "terraform_data.deployment": "create", "terraform_data.rollout": "create",
		"terraform_data.identity": "create", "terraform_data.claim": "create",
		"terraform_data.owner_check": "create", "terraform_data.install": "create",
	})
	tf.mustRun("apply", "tfplan")
	assert.NilError(t, d.sandbox.createClients())
	d.expectSteadyState()
	var endpoints []string
	assert.NilError(t, json.Unmarshal([]byte(tf.mustRun("output", "-json", "endpoints")), &endpoints))
	assert.DeepEqual(t, endpoints, []string{
		"bank-0.use1.bank.db.example.com:26257", "bank-0.usw1.bank.db.example.com:26257", "bank-0.euw1.bank.db.example.com:26257",
	})

	tf.editFile("topology.yaml", "spec:", "# a comment\nspec:")
	tf.editFile("patch.yaml", "spec:", "# a comment\nspec:")
	tf.mustRun("plan", "-detailed-exitcode") // exits 2 if there are changes

	tf.checkPatchRollsOutDespiteInterrupt()
	tf.checkUpgradeFromReleasedModule()

	tf.expectRefusal("[deletion-protection]", "destroy", "-auto-approve")
	tf.expectRefusal("[wrong-owner]", "apply", "-auto-approve", "-var=deletion_protection=false")
	tf.expectRefusal("[wrong-owner]", "destroy", "-auto-approve")
	d.expectSteadyState()
	tf.takeOver()
	tf.mustRun("apply", "-auto-approve", "-var=deletion_protection=false", "-replace=module.bank.terraform_data.claim")
	assert.NilError(t, os.Remove(d.topologyPath()))

	// quorate destroy fails if a cluster is unreachable, so success shows the order.
	before := len(d.journalEntries())
	tf.mustRun("destroy", "-auto-approve")
	assert.Assert(t, len(d.journalEntries()) > before, "quorate destroy did not run")
	_, err := d.sandbox.clients["use1"].Discovery().ServerVersion()
	assert.Assert(t, err != nil, "the sandbox is still running")
}

// newTerraformSandboxExample initialises a copy of the example. Its sandbox does not exist yet.
func newTerraformSandboxExample(t *testing.T) *terraformWorkspace {
	t.Helper()
	tool, dir := requireTerraform(t), filepath.Join(t.TempDir(), "terraform-sandbox")
	h := &sandboxHandle{name: fmt.Sprintf("e2e-terraform-%d", os.Getpid()), kubeconfig: filepath.Join(dir, "kubeconfig")}
	t.Cleanup(func() { h.mustRunSandboxCLI(t, "down", "--name", h.name) })
	d := &testDeployment{t: t, sandbox: h, dir: dir, settings: topologySettings{
		Name: "bank", Image: "v25.4.18", Replicas: replicasPerCluster(1),
	}}
	d.checkNoKeyLeaksOnCleanup() // includes Terraform's state
	tf := &terraformWorkspace{tool, d, dir}
	tf.copyFiles(terraformModuleDir, "../terraform", "main.tf")
	tf.copyFiles("../../../docs/examples/terraform-sandbox", ".", "main.tf", "topology.yaml", "patch.yaml")
	tf.editFile("main.tf", "sandbox up ", "sandbox up --kubernetes="+kubernetesVersion+" ")
	tf.writeFile("terraform.tfvars", fmt.Sprintf("sandbox_name = %q\n", h.name))
	tf.mustRun("init")
	return tf
}

func (tf *terraformWorkspace) checkPatchRollsOutDespiteInterrupt() {
	d, t := tf.deployment, tf.deployment.t
	countPatchedPods := func(ctx context.Context) (count int, err error) {
		for _, client := range d.sandbox.clients {
			pods, err := client.CoreV1().Pods(d.settings.Name).List(ctx, metav1.ListOptions{})
			if err != nil {
				return 0, err
			}
			for _, pod := range pods.Items {
				if pod.Annotations["example.com/team"] == "lending" {
					count++
				}
			}
		}
		return count, nil
	}
	tf.editFile("patch.yaml", "payments", "lending")
	tf.expectPlan(map[string]string{
		"data.external.installed": "read",
		"terraform_data.identity": "no-op", "terraform_data.claim": "no-op",
		"terraform_data.owner_check": "no-op", "terraform_data.install": "no-op",
		"terraform_data.clusters": "no-op", "terraform_data.deployment": "no-op", "terraform_data.rollout": "delete,create",
	})
	tf.editFile("patch.yaml", "lending", "unreviewed")
	tf.expectRefusal("[files-changed]", "apply", "tfplan")
	tf.editFile("patch.yaml", "unreviewed", "lending")
	interrupted := subprocess.Start(t, tf.buildCommand("apply", "-auto-approve"))
	d.waitForCondition("a replica to be updated", func(ctx context.Context) (bool, error) {
		count, err := countPatchedPods(ctx)
		return count > 0 || interrupted.HasExited(), err
	})
	assert.NilError(t, interrupted.Signal(syscall.SIGINT), interrupted.Output())
	assert.Assert(t, interrupted.Wait() != 0)

	tf.mustRun("apply", "-auto-approve") // resumes the rollout
	count, err := countPatchedPods(t.Context())
	assert.NilError(t, err)
	assert.Equal(t, count, len(clusterNames))
	d.expectSteadyState()
}

// terraformGeneratedTopology writes the topology in the apply that reads it, and sets the module's remaining variables.
const terraformGeneratedTopology = `resource "terraform_data" "topology" {
  provisioner "local-exec" {
    command     = "cp \"$FROM/topology.yaml\" \"$FROM/patch.yaml\" ."
    environment = { FROM = %q }
  }
}

module "bank" {
  source        = "./quorate"
  topology      = "topology.yaml"
  kubeconfig    = %q
  report        = %q
  allow_removal = ["use1", "euw1"]
  assume_safe   = ["capacity", "quorum"]
  depends_on    = [terraform_data.topology]
}
`

// checkUpgradeFromReleasedModule takes over the running database from a second workspace, whose state the released module writes. That
// module is the same in commits 15f7125 and 94c3d5b9.
func (tf *terraformWorkspace) checkUpgradeFromReleasedModule() {
	d, t := tf.deployment, tf.deployment.t
	pods := d.podUIDs()
	upgraded := tf.newWorkspace(d, "testdata/terraform-94c3d5b9")
	upgraded.mustRun("apply", "-auto-approve")

	upgraded.copyFiles(terraformModuleDir, "quorate", "main.tf")
	upgraded.mustRun("init")
	upgraded.takeOver()
	upgraded.expectPlan(map[string]string{
		"data.external.installed": "read",
		"terraform_data.identity": "create", "terraform_data.claim": "create",
		"terraform_data.owner_check": "create", "terraform_data.install": "create",
		"terraform_data.deployment": "update", "terraform_data.rollout": "delete,create",
	})
	upgraded.mustRun("apply", "tfplan")
	assert.DeepEqual(t, d.podUIDs(), pods)
	if !variants.All {
		return
	}
	journalLength := len(d.journalEntries())

	// New paths update the deployment in place, and unsetting take_over_from does not repeat the claim.
	const report = `-a "b" 'c' $(d) ;*.json`
	upgraded.writeFile("main.tf", fmt.Sprintf(terraformGeneratedTopology, d.dir, d.sandbox.kubeconfig, report))
	upgraded.expectPlan(map[string]string{
		"data.external.installed": "read",
		"terraform_data.topology": "create", "data.external.desired": "read",
		"terraform_data.identity": "no-op", "terraform_data.claim": "no-op",
		"terraform_data.owner_check": "delete,create", "terraform_data.install": "no-op",
		"terraform_data.deployment": "update", "terraform_data.rollout": "delete,create",
	})
	upgraded.mustRun("apply", "tfplan")
	assert.Assert(t, json.Valid([]byte(mustReadFile(t, filepath.Join(upgraded.dir, report)))))

	upgraded.editFile("main.tf", "  report ", "  triggers = { password = 2 }\n  report ")
	upgraded.expectPlan(map[string]string{
		"data.external.installed": "read",
		"terraform_data.identity": "no-op", "terraform_data.claim": "no-op",
		"terraform_data.owner_check": "no-op", "terraform_data.install": "no-op",
		"terraform_data.topology": "no-op", "terraform_data.deployment": "no-op", "terraform_data.rollout": "delete,create",
	})
	upgraded.editFile("main.tf", `"euw1"`, `"euw1 --dry-run"`)
	r := subprocess.Run(t, upgraded.buildCommand("plan"))
	assert.Assert(t, r.Code != 0 && strings.Contains(r.Stderr, "allow_removal"), r.Stderr)

	assert.DeepEqual(t, d.podUIDs(), pods)
	assert.Equal(t, len(d.journalEntries()), journalLength, "quorate changed the deployment")
}
