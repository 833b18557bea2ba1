//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
)

// writeTopologyIn writes a topology with three replicas in each of the clusters, and with scale-in protection.
func (d *testDeployment) writeTopologyIn(clusters ...string) {
	d.t.Helper()
	d.writeTopology(func(s *topologySettings) { s.Replicas = replicasPerCluster(3) })
	text := strings.NewReplacer("failure: region, voters: 5", "failure: none, voters: 3", "spec:", "spec:\n  scaleInProtection: enabled",
		"    order: [us-west1, us-east1, europe-west1]\n", "").Replace(mustReadFile(d.t, d.topologyPath()))
	const regionStart = "    - name: "
	parts := slices.DeleteFunc(strings.Split(text, regionStart), func(part string) bool {
		return strings.Contains(part, "clusters:") &&
			!slices.ContainsFunc(clusters, func(c string) bool { return strings.Contains(part, c) })
	})
	assert.NilError(d.t, os.WriteFile(d.topologyPath(), []byte(strings.Join(parts, regionStart)), 0o600))
}

func (d *testDeployment) expectPodsOnlyIn(clusters ...string) {
	d.t.Helper()
	for name, client := range d.sandbox.clients {
		pods, err := client.CoreV1().Pods(d.settings.Name).List(d.t.Context(), metav1.ListOptions{})
		assert.NilError(d.t, err)
		assert.Equal(d.t, len(pods.Items) > 0, slices.Contains(clusters, name), name)
	}
}

// Staging and production have the same name and namespace.
func TestTerraformRefusesAnotherEnvironment(t *testing.T) {
	t.Parallel()
	tool := requireTerraform(t)
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "tfenvs")
	staging, prod := tool.newWorkspace(d, terraformModuleDir), tool.newWorkspace(d, terraformModuleDir)
	d.writeTopologyIn("use1")
	staging.mustRun("apply", "-auto-approve")

	d.writeTopologyIn("usw1")
	d.expectExit(0, "apply", "--auto-approve")
	staging.expectRefusal("[wrong-owner]", "apply", "-auto-approve") // production has no owner
	prod.mustRun("apply", "-auto-approve")
	staging.expectRefusal("[wrong-owner]", "apply", "-auto-approve")
	staging.mustRun("destroy", "-auto-approve")
	d.expectPodsOnlyIn("usw1")

	d.writeTopologyIn("use1")
	prod.expectRefusal("[wrong-owner]", "apply", "-auto-approve") // only staging's PVCs remain
	prod.mustRun("destroy", "-auto-approve")
	d.expectPodsOnlyIn()
}

func TestTerraformRefusesEmptyClusters(t *testing.T) {
	t.Parallel()
	tool := requireTerraform(t)
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "tfempty")
	tf := tool.newWorkspace(d, terraformModuleDir)
	tf.editFile("main.tf", d.sandbox.kubeconfig, "kubeconfig")
	pointUse1At := func(cluster string) {
		config, err := clientcmd.LoadFromFile(d.sandbox.kubeconfig)
		assert.NilError(t, err)
		config.Contexts["use1"] = config.Contexts[cluster]
		assert.NilError(t, clientcmd.WriteToFile(*config, filepath.Join(tf.dir, "kubeconfig")))
	}
	pointUse1At("use1")
	d.writeTopologyIn("use1")
	tf.mustRun("apply", "-auto-approve")

	pointUse1At("usw1") // Terraform cannot detect this change
	tf.expectRefusal("[wrong-owner]", "apply", "-auto-approve", "-replace=module.bank.terraform_data.rollout")
	pointUse1At("use1")
	d.writeTopologyIn("usw1")
	tf.expectRefusal("[wrong-owner]", "apply", "-auto-approve")
	d.expectPodsOnlyIn("use1")

	tf.mustRun("apply", "-auto-approve", "-replace=module.bank.terraform_data.claim")
	d.writeTopologyIn("usw1", "euw1") // an added region needs no override
	tf.mustRun("apply", "-auto-approve")
	d.expectPodsOnlyIn(clusterNames...)
	tf.mustRun("destroy", "-auto-approve")
	d.expectPodsOnlyIn("use1")
}

func TestTerraformDestroyWithoutStateConfigMaps(t *testing.T) {
	t.Parallel()
	tool := requireTerraform(t)
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "tfnostate")
	tf := tool.newWorkspace(d, terraformModuleDir)
	d.settings.Locality = "statefulSetPerZone" // no StatefulSet has the deployment's name
	d.writeTopologyIn("use1")
	tf.mustRun("apply", "-auto-approve")
	d.sandbox.kubectl(t, "", "--context", "use1", "-n", "tfnostate", "delete", "configmap", "quorate-tfnostate")
	tf.expectRefusal("[owner-unknown]", "destroy", "-auto-approve")
	d.expectPodsOnlyIn("use1")
	d.expectExit(0, "destroy", "--auto-approve")
	d.expectPodsOnlyIn()
}

func TestTerraformDestroysAfterGitOps(t *testing.T) {
	t.Parallel()
	tool := requireTerraform(t)
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "tfflux")
	tf := tool.newWorkspace(d, terraformModuleDir)
	d.writeTopologyIn("use1")
	tf.mustRun("apply", "-auto-approve")
	d.sandbox.kubectl(t, "", "--context", "use1", "-n", "tfflux", "label", "statefulset", "--all", "kustomize.toolkit.fluxcd.io/name=bank")
	tf.expectRefusal("gitops_suspended", "destroy", "-auto-approve")
	tf.editFile("main.tf", "}", "  gitops_suspended = true\n}")
	tf.mustRun("apply", "-auto-approve", "-target=module.bank.terraform_data.deployment")
	tf.mustRun("destroy", "-auto-approve")
	d.expectPodsOnlyIn()
}
