//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// autopilotRule is GKE Autopilot's minimum for pods with required anti-affinity.
const autopilotRule = `!object.spec.?affinity.?podAntiAffinity.?requiredDuringSchedulingIgnoredDuringExecution.hasValue() || ` +
	`object.spec.containers.all(c, !quantity(c.resources.?requests.?cpu.orValue('0')).isLessThan(quantity('500m')))`

// etcd 3.5 runs under Autopilot's rule, on PVs that bind regardless of the pod's node. It is backed up, recovered from one region, and
// restored into new clusters. The recovery first meets a denied pod and a missing image, and stops nothing.
func TestRecoveryObstacles(t *testing.T) {
	skipUnlessConfigured(t)
	stopSharedSandbox()
	f := newContainerSandbox("obstacles")
	t.Cleanup(func() { f.mustRunSandboxCLI(t, "down") })
	f.nodes = 2
	assert.NilError(t, f.startClusters())
	for _, cidrs := range f.podCIDRs {
		cidrs[0] = strings.Replace(cidrs[0], "/24", "/23", 1) // include the second node
	}
	f.mustRunSandboxCLI(t, "load-database", "older-etcd")
	d := newEtcdDeploymentIn(t, f, "legacy")
	d.writeTopology(func(s *topologySettings) { s.Version, s.CPU, s.Class = "v3.5.37", "500m", "immediate" })
	prepareClusters := func() {
		for _, cluster := range clusterNames {
			d.enforcePodRule(cluster, "autopilot", autopilotRule)
			d.createImmediatePV(cluster, "first", 0)
		}
	}
	prepareClusters()
	d.mustApply()
	d.putKeys("before", 5)
	backedUp, file := d.readData("eu1"), filepath.Join(t.TempDir(), "backup.db")
	d.createImmediatePV("us1", "scratch", 0)
	var backup struct{ Revision, Keys int64 }
	for _, args := range [][]string{{"backup", "create", file}, {"backup", "verify", file, "--cluster", "us1"}} {
		assert.NilError(t, json.Unmarshal([]byte(d.expectExit(0, append(args, "--output", "json")...).Stdout), &backup))
		assert.Equal(t, backup.Keys, int64(5))
	}
	d.putKeys("after", 2)

	f.mustRunSandboxCLI(t, "stop", "us1")
	f.mustRunSandboxCLI(t, "stop", "ap1")
	previous, surviving := d.waitForLeaderLoss("eu1"), d.readData("eu1", "--consistency=s")
	d.createImmediatePV("eu1", "elsewhere", 1)
	args := []string{"recover", "--lost", "us-east,ap-south", "--confirm-unfenced", "us1,ap1", "--auto-approve"}
	expectObstacle := func(cause string) {
		r := d.expectExit(1, args...)
		t.Log(r.Stderr)
		assert.Assert(t, strings.Contains(r.Stdout+r.Stderr, cause))
		assert.DeepEqual(t, d.readData("eu1", "--consistency=s"), surviving) // a restarted member would not respond
	}
	d.enforcePodRule("eu1", "no-helpers", `!('quorate.dev/helper' in object.metadata.?labels.orValue({}))`)
	expectObstacle("no-helpers")
	assert.Equal(t, f.kubectl(t, "eu1", "delete", "validatingadmissionpolicybinding", "no-helpers").Code, 0)
	d.editFile("topology.yaml", "spec:\n", "spec:\n  helperImage: 127.0.0.1:1/missing:v1\n")
	d.editFile("topology.yaml", "timeout: 5m", "timeout: 1m")
	expectObstacle("ImagePull")
	d.writeTopology(func(*topologySettings) {})
	d.mustRunAndLog(args...)
	d.expectRestored(previous.Header.Revision, surviving, previous, "eu1")

	previous = d.readEndpoint("eu1")
	for _, cluster := range clusterNames {
		f.mustRunSandboxCLI(t, "rebuild", cluster)
	}
	prepareClusters()
	d.mustRunAndLog("backup", "restore", file, "--auto-approve")
	d.expectRestored(backup.Revision, backedUp, previous, clusterNames...)
}

func (d *etcdDeployment) applyObstacle(cluster, manifest string) {
	d.t.Helper()
	file := filepath.Join(d.t.TempDir(), "manifest.yaml")
	assert.NilError(d.t, os.WriteFile(file, []byte(manifest), 0o600))
	assert.Equal(d.t, failureOf(d.sandbox.kubectl(d.t, cluster, "apply", "-f", file)), "")
}

// enforcePodRule returns once the policy is in effect. To detect that, it also denies a pod that has its name.
func (d *etcdDeployment) enforcePodRule(cluster, name, expression string) {
	d.t.Helper()
	d.applyObstacle(cluster, fmt.Sprintf(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: %[1]s}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]}
  validations: [{expression: %[2]q}, {expression: "request.name != '%[1]s'"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: %[1]s}
spec: {policyName: %[1]s, validationActions: [Deny]}
`, name, expression))
	eventually(d.t, "policy "+name+" is enforced", func() string {
		r := d.sandbox.kubectl(d.t, cluster, "run", name, "--image=none", "--dry-run=server")
		if strings.Contains(r.Stderr, "ValidatingAdmissionPolicy") {
			return ""
		}
		return "not denied: " + r.Stderr
	})
}

// createImmediatePV creates a PV that only one of the cluster's nodes can mount.
func (d *etcdDeployment) createImmediatePV(cluster, name string, node int) {
	d.t.Helper()
	nodes, err := d.sandbox.clients[cluster].CoreV1().Nodes().List(d.t.Context(), metav1.ListOptions{})
	assert.NilError(d.t, err)
	d.applyObstacle(cluster, fmt.Sprintf(`
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: immediate}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: Immediate
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: %[1]s}
spec:
  storageClassName: immediate
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  hostPath: {path: /tmp/hostpath_pv/%[1]s, type: DirectoryOrCreate}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%[2]s]}]}]}}
`, name, nodes.Items[node].Name))
}
