//go:build soak

package containers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
)

// A secure etcd runs behind load balancers, with in-cluster DNS and restricted Pod Security, while Flux reconciles it. Every command runs
// under the role that `quorate rbac` prints for it, in the order of docs/guides/gitops.md and disaster-recovery.md.
func TestRecoveryInProduction(t *testing.T) {
	d := newProductionDeployment(t)
	d.withRoles("apply").mustRunAndLog("apply", "--auto-approve")
	d.grantRoles("volumes", "destroy-data") // for the clean-up; the CA's namespace exists now
	d.commitAndResume()
	d.putKeys("installed", 5)
	file, revision := d.withRoles("backup").createBackup()
	backedUp := d.readData("eu1")

	d.writeTopology(func(s *topologySettings) { s.Version = "v3.7.3" })
	d.withRoles("plan").expectExit(2, "plan", "--assume-sync", "--detailed-exitcode")
	d.commit()
	d.withRoles("apply").mustRunAndLog("apply", "--wait-for-sync", "--auto-approve")
	d.putKeys("upgraded", 5)
	latest, upgraded := d.readData("eu1"), d.readEndpoint("eu1")

	d.writeTopology(func(s *topologySettings) { s.Version = "v3.6.16" })
	d.runSuspended("backup", "restore", file, "--overwrite", d.settings.Name, "--auto-approve")
	d.commitAndResume()
	d.expectRestored(revision, backedUp, upgraded, clusterNames...)
	d.expectEtcdVersion("v3.6.16")
	d.putKeys("discarded", 1)

	undo := []string{"backup", "restore", "--undo", "--overwrite", d.settings.Name, "--auto-approve"}
	assert.DeepEqual(t, d.withRoles("restore").refusalCodes(undo...), []string{"incompatible-image"})
	d.writeTopology(func(s *topologySettings) { s.Version = "v3.7.3" })
	d.runSuspended(undo...)
	d.commitAndResume()
	d.expectData(latest, clusterNames...)
	assert.Equal(t, d.readEndpoint("ap1").Header.ClusterID, upgraded.Header.ClusterID)

	d.checkRecoveryAndGrowth(latest)
	d.checkReturnWithRunningControllers(latest)
}

func (d *productionDeployment) checkRecoveryAndGrowth(data map[string]string) {
	d.t.Helper()
	d.stopClusters("us1", "ap1")
	d.connected = []string{"eu1"}
	previous := d.waitForLeaderLoss("eu1")
	d.runSuspended("recover", "--lost", "us-east,ap-south", "--confirm-unfenced", "us1,ap1", "--auto-approve")
	d.expectRestored(previous.Header.Revision, data, previous, "eu1")

	// Even if it is resumed too early, with the overlay from before the disaster, the controller restarts nothing.
	running := d.containerOf("eu1")
	d.resume("eu1")
	d.suspend("eu1")
	assert.Equal(d.t, d.containerOf("eu1"), running)
	d.expectData(data, "eu1")

	d.replaceLostRegions()
	d.connected = []string{"eu1", "us2", "ap2"}
	d.prepareClusters()
	d.withRoles("apply").mustRunAndLog("apply", "--gitops-suspended", "--force-manager", "kustomize-controller", "--auto-approve")
	d.commitAndResume()
	assert.Equal(d.t, len(d.readMemberNames("eu1")), 3)
	d.expectData(data, d.connected...)
}

// checkReturnWithRunningControllers brings the lost regions back. Their controllers still apply the commit from before the disaster.
func (d *productionDeployment) checkReturnWithRunningControllers(data map[string]string) {
	t, lost := d.t, []string{"us1", "ap1"}
	t.Helper()
	d.startClusters(lost...)
	d.mustEtcdctl("us1", "put", "stray", "write")
	d.withRoles("restore").waitForState("split-brain")

	saved := t.TempDir()
	d.withRoles("restore").mustRunAndLog("recover", "--keep", "eu1,us2,ap2", "--snapshot-dir", saved, "--auto-approve")
	files, err := filepath.Glob(filepath.Join(saved, "*.db"))
	assert.NilError(t, err)
	assert.Assert(t, len(files) == 1 && fileContains(t, files[0], "stray"), "%v", files)
	for _, cluster := range lost {
		d.waitForReconciliation(cluster)
		assert.Equal(t, d.mustKubectl(cluster, "get", "statefulset", d.settings.Name, "-o", "jsonpath={.spec.replicas}"), "0")
	}

	cleanUp := []string{"apply", "--clean-up", "us1", "--clean-up", "ap1", "--auto-approve"}
	assert.DeepEqual(t, d.withRoles("apply", "volumes", "destroy-data").refusalCodes(cleanUp...), []string{"gitops-not-suspended"})
	d.suspend(lost...)
	d.withRoles("apply", "volumes", "destroy-data").mustRunAndLog(append(cleanUp, "--gitops-suspended")...)
	for _, cluster := range lost {
		d.expectCleanedUp(cluster, 2) // the original volume and the restored one
	}
	d.withRoles("apply").waitForState("well")
	d.expectData(data, d.connected...)
	d.withRoles("plan").expectEmptyPlan()
}

// productionDeployment has one Flux process for each cluster.
type productionDeployment struct {
	*networkDeployment
	fluxBinary string
	flux       map[string]*subprocess.Process
	// connected are the clusters that receive commits.
	connected []string
}

func newProductionDeployment(t *testing.T) *productionDeployment {
	t.Helper()
	d := &productionDeployment{fluxBinary: filepath.Join(t.TempDir(), "flux"), flux: map[string]*subprocess.Process{}}
	_, err := subprocess.Output(exec.CommandContext(t.Context(), "go", "-C", "../flux", "build", "-o", d.fluxBinary, "."))
	assert.NilError(t, err)
	d.networkDeployment = newNetworkDeployment(t, "production", "--pod-network", "isolated", "--load-balancer", "simulated",
		"--cluster", "us2=us-west", "--cluster", "ap2=ap-east")
	for _, spare := range spareClusters {
		assert.NilError(t, d.sandbox.connectToCluster(spare.Name))
		d.sandbox.mustRunSandboxCLI(t, "stop", spare.Name)
	}
	d.setNetwork("mode: loadBalancer, loadBalancer: {preset: aws}")
	d.writeTopology(func(s *topologySettings) { s.PodSecurity, s.Crowded = "restricted", false })
	d.connected = slices.Clone(clusterNames)
	d.prepareClusters()
	return d
}

func (d *etcdDeployment) mustKubectl(cluster string, args ...string) string {
	d.t.Helper()
	r := d.sandbox.kubectl(d.t, cluster, append([]string{"--namespace", d.settings.Name}, args...)...)
	assert.Equal(d.t, r.Code, 0, r.Stderr)
	return r.Stdout
}

// prepareClusters does the administrator's part: it creates the namespaces, and grants the roles for the current topology.
func (d *productionDeployment) prepareClusters() {
	d.t.Helper()
	for _, cluster := range d.connected {
		d.applyAsAdministrator(cluster, fmt.Sprintf("apiVersion: v1\nkind: Namespace\nmetadata: {name: %s, labels: "+
			"{pod-security.kubernetes.io/enforce: restricted}}\n", d.settings.Name))
	}
	d.grantRoles("plan", "apply", "backup", "restore")
}

// grantRoles binds each mode of `quorate rbac` to the group of the same name.
func (d *productionDeployment) grantRoles(modes ...string) {
	d.t.Helper()
	for _, cluster := range d.connected {
		d.applyAsAdministrator(cluster, strings.Join(lists.Map(modes, func(mode string) string {
			return subprocess.WithCANamespace(d.expectExit(0, "rbac", "--mode", mode, "--cluster", cluster, "--group", mode).Stdout)
		}), "---\n"))
	}
}

func (d *productionDeployment) applyAsAdministrator(cluster, objects string) {
	d.t.Helper()
	file := filepath.Join(d.t.TempDir(), "objects.yaml")
	assert.NilError(d.t, os.WriteFile(file, []byte(objects), 0o600))
	assert.Equal(d.t, failureOf(d.sandbox.kubectl(d.t, cluster, "apply", "--server-side", "--field-manager", "admin", "-f", file)), "")
}

// runSuspended checks that a restore or recovery is refused while Flux runs, and then suspends Flux and runs it.
func (d *productionDeployment) runSuspended(args ...string) {
	d.t.Helper()
	assert.DeepEqual(d.t, d.withRoles("restore").refusalCodes(args...), []string{"gitops-not-suspended"})
	d.suspend(d.connected...)
	d.withRoles("restore").mustRunAndLog(append(slices.Clone(args), "--gitops-suspended")...)
}

func (d *productionDeployment) checkoutOf(cluster string) string {
	return filepath.Join(d.dir, "git-"+cluster)
}

// commit renders the overlays, and switches the connected clusters' checkouts to them atomically.
func (d *productionDeployment) commit() {
	d.t.Helper()
	rendered := filepath.Join(d.t.TempDir(), "rendered")
	d.expectExit(0, "render", "-o", rendered)
	for _, cluster := range d.connected {
		assert.NilError(d.t, os.Symlink(rendered, d.checkoutOf("next")))
		assert.NilError(d.t, os.Rename(d.checkoutOf("next"), d.checkoutOf(cluster)))
	}
}

// commitAndResume also checks that the synced deployment shows no drift.
func (d *productionDeployment) commitAndResume() {
	d.t.Helper()
	d.commit()
	d.withRoles("plan").expectExit(0, "plan", "--assume-sync")
	d.resume(d.connected...)
	d.withRoles("plan").expectEmptyPlan()
}

func (d *productionDeployment) resume(clusters ...string) {
	d.t.Helper()
	for _, cluster := range clusters {
		d.flux[cluster] = subprocess.Start(d.t, exec.CommandContext(d.t.Context(), d.fluxBinary, "--kubeconfig", d.sandbox.kubeconfig,
			"--context", cluster, "--path", filepath.Join(d.checkoutOf(cluster), "overlays", cluster),
			"--kustomization", "../../../../docs/examples/pipelines/flux.yaml", "--interval", "4s"))
	}
	for _, cluster := range clusters {
		d.waitForReconciliation(cluster)
	}
}

func (d *productionDeployment) suspend(clusters ...string) {
	d.t.Helper()
	for _, cluster := range clusters {
		assert.NilError(d.t, d.flux[cluster].Signal(syscall.SIGTERM))
		d.flux[cluster].Wait()
	}
}

var fluxSuccess = regexp.MustCompile(`(?m)^round \d+ ok`)

// waitForReconciliation waits for a successful reconciliation that starts after this call.
func (d *productionDeployment) waitForReconciliation(cluster string) {
	d.t.Helper()
	seen := len(d.flux[cluster].Output())
	eventually(d.t, "Flux has reconciled "+cluster, func() string {
		if output := d.flux[cluster].Output()[seen:]; len(fluxSuccess.FindAllString(output, 2)) < 2 {
			return "its output is: " + output
		}
		return ""
	})
}

func (d *productionDeployment) containerOf(cluster string) string {
	d.t.Helper()
	return d.mustKubectl(cluster, "get", "pod", d.firstPodName(), "-o",
		"jsonpath={.metadata.deletionTimestamp}{.status.containerStatuses[0].containerID}")
}

func (d *etcdDeployment) expectData(want map[string]string, clusters ...string) {
	d.t.Helper()
	for _, cluster := range clusters {
		assert.DeepEqual(d.t, d.readData(cluster), want)
	}
}
