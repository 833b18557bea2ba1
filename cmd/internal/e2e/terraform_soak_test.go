//go:build soak

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// One configuration installs, destroys and reinstalls two deployments concurrently in the same clusters.
func TestTerraformParallelDeployments(t *testing.T) {
	t.Parallel()
	tool := requireTerraform(t)
	h := sharedSandbox(t, "gate-on")
	one, other := newTestDeployment(t, h, "onehalf"), newTestDeployment(t, h, "otherhalf")
	tf := tool.newWorkspace(one, terraformModuleDir)
	second := strings.Replace(fmt.Sprintf(terraformRootModule, other.topologyPath(), h.kubeconfig, testEnv.quorate), `"bank"`, `"other"`, 1)
	tf.writeFile("other.tf", second)
	tf.editFile("other.tf", "}", terraformUnprotected+"}")
	tf.mustRun("init")
	tf.mustRun("apply", "-auto-approve")
	for _, d := range []*testDeployment{one, other} {
		d.expectSteadyState()
		d.expectEmptyPlan()
	}
	tf.mustRun("destroy", "-auto-approve")
	one.expectExit(0, "destroy", "--auto-approve")
	tf.mustRun("apply", "-auto-approve") // reinstalls the same databases
	one.expectSteadyState()
	tf.mustRun("destroy", "-auto-approve")
}

// terraformWorkspacesModule generates one topology file from the selected workspace.
const terraformWorkspacesModule = `resource "terraform_data" "topology" {
  provisioner "local-exec" {
    command = "cp ${terraform.workspace}.yaml topology.yaml"
  }
}

resource "terraform_data" "other" {}

module "bank" {
  source     = "./quorate"
  topology   = "topology.yaml"
  kubeconfig = %q
  depends_on = [terraform_data.topology, terraform_data.other]

  deletion_protection = false
}
`

func TestTerraformWorkspacesShareATopologyFile(t *testing.T) {
	t.Parallel()
	tool, h := requireTerraform(t), sharedSandbox(t, "gate-on")
	staging, prod := newTestDeployment(t, h, "tfstaging"), newTestDeployment(t, h, "tfprod")
	tf := tool.newWorkspace(staging, terraformModuleDir)
	tf.writeFile("main.tf", fmt.Sprintf(terraformWorkspacesModule, h.kubeconfig))
	for _, d := range []*testDeployment{staging, prod} {
		d.writeTopology(func(s *topologySettings) { s.TLS = "" })
		tf.writeFile(d.settings.Name+".yaml", mustReadFile(t, d.topologyPath()))
		tf.mustRun("workspace", "new", d.settings.Name)
		tf.mustRun("apply", "-auto-approve")
	}
	pods := prod.podUIDs()
	tf.mustRun("workspace", "select", "tfstaging")
	tf.expectRefusal("precondition", "plan")
	tf.expectRefusal("precondition", "apply", "-auto-approve", "-replace=terraform_data.other") // defers the read to the apply
	tf.mustRun("destroy", "-auto-approve")
	staging.expectUninstalled()
	assert.DeepEqual(t, prod.podUIDs(), pods)

	tf.mustRun("workspace", "select", "tfprod")
	assert.NilError(t, os.Remove(filepath.Join(tf.dir, "topology.yaml")))
	tf.expectRefusal("precondition", "plan")
	tf.mustRun("plan", "-destroy", "-out=tfplan")
	tf.mustRun("apply", "tfplan")
	prod.expectUninstalled()
}

// expectUninstalled checks that only the data remains.
func (d *testDeployment) expectUninstalled() {
	d.t.Helper()
	assert.Equal(d.t, len(d.podUIDs()), 0)
	before := len(d.journalEntries())
	d.expectExit(0, "destroy", "--auto-approve")
	assert.Equal(d.t, len(d.journalEntries()), before, "a destroy with the topology file found more to delete")
	pvcs, err := d.sandbox.clients["use1"].CoreV1().PersistentVolumeClaims(d.settings.Name).List(d.t.Context(), metav1.ListOptions{})
	assert.NilError(d.t, err)
	assert.Equal(d.t, len(pvcs.Items), d.settings.Replicas["use1"])
}

// Without a moved block, Terraform destroys the old instance while it creates the new one.
func TestTerraformRenamedKey(t *testing.T) {
	t.Parallel()
	tool := requireTerraform(t)
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "tfrenamed")
	tf := tool.newWorkspace(d, terraformModuleDir)
	tf.editFile("main.tf", terraformUnprotected, "  for_each = toset([\"a\"])\n")
	tf.mustRun("apply", "-auto-approve")
	pods := d.podUIDs()
	tf.editFile("main.tf", `["a"]`, `["b"]`)
	tf.expectRefusal("[deletion-protection]", "apply", "-auto-approve")
	tf.editFile("main.tf", `["b"]`, `["a"]`)
	tf.editFile("main.tf", "}", terraformUnprotected+"}")
	tf.mustRun("apply", "-auto-approve")
	assert.DeepEqual(t, d.podUIDs(), pods)

	// Either command may be first, but Terraform must not report success while the database is down.
	tf.editFile("main.tf", `["a"]`, `["b"]`)
	if subprocess.Run(t, tf.buildCommand("apply", "-auto-approve")).Code != 0 {
		tf.mustRun("apply", "-auto-approve")
	}
	d.expectSteadyState()

	pods = d.podUIDs()
	tf.editFile("main.tf", `["b"]`, `["c"]`)
	tf.writeFile("moved.tf", "moved {\n  from = module.bank[\"b\"]\n  to = module.bank[\"c\"]\n}\n")
	tf.mustRun("apply", "-auto-approve")
	tf.mustRun("taint", `module.bank["c"].terraform_data.deployment`)
	tf.mustRun("apply", "-auto-approve")
	assert.DeepEqual(t, d.podUIDs(), pods)
	tf.mustRun("apply", "-auto-approve", `-replace=module.bank["c"].terraform_data.deployment`) // uninstalls and reinstalls
	d.expectSteadyState()

	// Removing the module block skips the provisioner.
	pods = d.podUIDs()
	tf.writeFile("main.tf", "")
	tf.writeFile("moved.tf", "")
	tf.mustRun("apply", "-auto-approve")
	assert.DeepEqual(t, d.podUIDs(), pods)
}

func TestTerraformStateWithoutIdentity(t *testing.T) {
	t.Parallel()
	tool := requireTerraform(t)
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "tfold")
	newOldState := func() *terraformWorkspace {
		tf := tool.newWorkspace(d, "testdata/terraform-94c3d5b9")
		tf.mustRun("apply", "-auto-approve")
		tf.copyFiles(terraformModuleDir, "quorate", "main.tf")
		tf.mustRun("init")
		return tf
	}
	newOldState().expectRefusal("[deletion-protection]", "destroy", "-auto-approve")
	d.expectExit(0, "terraform", "destroy", "--auto-approve")
	d.expectUninstalled()

	upgraded := newOldState()
	pods := d.podUIDs()
	upgraded.mustRun("apply", "-auto-approve")
	upgraded.mustRun("plan", "-detailed-exitcode")
	upgraded.expectRefusal("[deletion-protection]", "destroy", "-auto-approve")
	upgraded.editFile("main.tf", "}", terraformUnprotected+"}")
	upgraded.mustRun("apply", "-auto-approve")
	assert.Assert(t, strings.Contains(d.expectExit(12, "terraform", "destroy", "--auto-approve").stderr, "[wrong-owner]"))

	// A refused first apply leaves nothing that could destroy the deployment.
	second := tool.newWorkspace(d, terraformModuleDir)
	second.expectRefusal("[wrong-owner]", "apply", "-auto-approve")
	second.mustRun("destroy", "-auto-approve")

	// To this state, the deployment now looks like one of the same name in other clusters.
	for _, cluster := range clusterNames {
		d.sandbox.kubectl(t, "", "--context", cluster, "-n", "tfold", "patch", "configmap", "quorate-tfold", "--type=merge",
			"-p", `{"data":{"owner.json":null}}`)
	}
	upgraded.expectRefusal("[wrong-owner]", "destroy", "-auto-approve")
	upgraded.expectRefusal("[wrong-owner]", "apply", "-auto-approve")
	upgraded.mustRun("apply", "-auto-approve", "-replace=module.bank.terraform_data.claim")
	assert.DeepEqual(t, d.podUIDs(), pods)
	upgraded.mustRun("destroy", "-auto-approve", "-target=module.bank")
	d.expectUninstalled()
}

func TestTerraformDestroysRegionsAddedByTheCLI(t *testing.T) {
	t.Parallel()
	tool := requireTerraform(t)
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "tfgrown")
	complete := strings.NewReplacer("failure: region, voters: 5", "failure: none, voters: 3",
		"    order: [us-west1, us-east1, europe-west1]\n", "").Replace(mustReadFile(t, d.topologyPath()))
	twoRegions, _, _ := strings.Cut(complete, "    - name: europe-west1")
	write := func(text string) { assert.NilError(t, os.WriteFile(d.topologyPath(), []byte(text), 0o600)) }
	tf := tool.newWorkspace(d, terraformModuleDir)

	// A first apply that installs nothing can be destroyed, or corrected.
	write(strings.Replace(twoRegions, "className: standard", "className: missing", 1))
	tf.expectRefusal("terraform_data.install", "apply", "-auto-approve")
	tf.mustRun("destroy", "-auto-approve")
	tf.expectRefusal("terraform_data.install", "apply", "-auto-approve")

	write(twoRegions)
	tf.mustRun("apply", "-auto-approve")
	write(complete)
	d.expectExit(0, "apply", "--auto-approve")
	assert.Equal(t, d.recordedOwner("euw1"), d.recordedOwner("use1"))
	write("invalid")
	tf.mustRun("destroy", "-auto-approve", "-refresh=false")
	write(complete)
	d.expectUninstalled()
}

func TestTerraformDestroysWithoutTheBaseAndTheProfile(t *testing.T) {
	t.Parallel()
	tool, example := requireTerraform(t), upstreamExamples[0]
	g := newGenericDeployment(t, example, kubernetesModuleDir(t))
	g.writeTopology(func(s *topologySettings) { s.Name = "tfprofile" })
	g.writeBaseFile("profile.yaml", []byte("apiVersion: quorate.dev/v1alpha1\nkind: Profile\nname: own\nmodel: quorum-group\n"))
	text := strings.Replace(mustReadFile(t, g.topologyPath()), "profile: generic", "profile: ./base", 1)
	assert.NilError(t, os.WriteFile(g.topologyPath(), []byte(text), 0o600))
	tf := tool.newWorkspace(g.testDeployment, terraformModuleDir)
	tf.mustRun("apply", "-auto-approve")
	assert.NilError(t, os.Rename(g.dir, g.dir+"-hidden"))
	tf.mustRun("destroy", "-auto-approve")
	g.dir += "-hidden"
	g.expectUninstalled()
}
