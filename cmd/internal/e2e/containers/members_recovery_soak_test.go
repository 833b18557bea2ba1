//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/planner"
)

// After `auth enable`, only the leader can promote a learner. Here the leader is not the first replica of its cluster.
func TestLearnerPromotionWithAuthEnabled(t *testing.T) {
	d := newEtcdDeployment(t, "authed")
	defer d.releaseDNSAddress()
	d.writeTopology(func(s *topologySettings) {
		s.Secure, s.Crowded, s.Version, s.Survives, s.Clusters[1].Replicas = true, true, "v3.7.3", "none", 2
	})
	d.checkInstall()
	for _, command := range []string{"user add root --no-password", "user grant-role root root", "auth enable"} {
		r := d.etcdctl("eu1", strings.Fields(command)...)
		assert.Equal(t, r.Code, 0, "%s: %s", command, r.Stderr)
	}
	d.transferLeadershipTo("us1", "authed-1")

	d.writeTopology(func(s *topologySettings) { s.Clusters[0].Replicas = 2 })
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectMembersMatchTopology()
}

// `status` names the corrupt member although no pod is ready, and the command that it prints recovers the cluster.
func TestCorruptMemberIsReportedAndReplaced(t *testing.T) {
	skipUnlessConfigured(t)
	for i, version := range []string{"v3.6.16", "v3.7.3"} {
		t.Run(version, func(t *testing.T) {
			d := newEtcdDeployment(t, fmt.Sprint("corrupt", i))
			defer d.releaseDNSAddress()
			d.writeTopology(func(s *topologySettings) { s.Version = version })
			d.checkInstall()
			assert.Equal(t, d.etcdctl("eu1", "put", "/acknowledged", "yes").Code, 0)
			corrupt, before := "us1/"+d.firstPodName(), d.containerIDsByReplica()
			if version == "v3.7.3" {
				d.transferLeadershipTo("us1", d.firstPodName())
			}
			d.raiseCorruptAlarm(corrupt)

			var status struct {
				State      string
				Corruption planner.Corruption
			}
			eventually(t, "the status reports the alarm", func() string {
				output := d.run("status", "--output", "json").Stdout
				if assert.NilError(t, json.Unmarshal([]byte(output), &status)); status.State != "corrupt" {
					return output
				}
				return ""
			})
			t.Log(d.expectExit(19, "status").Stdout)
			assert.Equal(t, fmt.Sprint(status.Corruption.Replicas), "["+corrupt+"]")
			assert.DeepEqual(t, status.Corruption.Commands, []string{"quorate replace " + corrupt})
			d.expectExit(12, "replace", "eu1/"+d.firstPodName(), "--auto-approve")

			d.mustRunAndLog("replace", corrupt, "--auto-approve")
			d.expectOnlyTheseTerminated(before, corrupt)
			d.expectMembersMatchTopology()
			assert.Equal(t, d.etcdctl("eu1", "alarm", "list").Stdout, "")
			assert.Equal(t, d.etcdctl("us1", "get", "/acknowledged", "--print-value-only").Stdout, "yes\n")
			assert.Equal(t, d.etcdctl("us1", "put", "/afterwards", "yes").Code, 0)
		})
	}
}

// releaseDNSAddress frees the Service address that the tests in this file share; deleting the namespace takes too long for that.
func (d *etcdDeployment) releaseDNSAddress() {
	for _, cluster := range clusterNames {
		d.sandbox.kubectl(d.t, cluster, "delete", "-n", d.settings.Name, "service/quorate-dns-"+d.settings.Name)
	}
}

// raiseCorruptAlarm raises the alarm for a replica's member as the leader's hash check does, and waits until no pod is ready. etcdctl
// has no command for that, so it uses the HTTP gateway.
func (d *etcdDeployment) raiseCorruptAlarm(replica string) {
	d.t.Helper()
	member, err := strconv.ParseUint(d.memberIDsByReplica()[replica], 16, 64)
	assert.NilError(d.t, err)
	pod, err := d.sandbox.clients["eu1"].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), d.firstPodName(), metav1.GetOptions{})
	assert.NilError(d.t, err)
	d.sandbox.mustRunSandboxCLI(d.t, "run", "--at", "client", "--", "busybox", "wget", "-Y", "off", "-qO-", "--post-data",
		fmt.Sprintf(`{"action":"ACTIVATE","alarm":"CORRUPT","memberID":"%d"}`, member),
		"http://"+pod.Status.PodIP+":2379/v3/maintenance/alarm")
	for _, cluster := range clusterNames {
		r := d.sandbox.kubectl(d.t, cluster, "wait", "-n", d.settings.Name, "pod/"+d.firstPodName(), "--for=condition=Ready=false",
			"--timeout="+waitTimeout.String())
		assert.Equal(d.t, r.Code, 0, r.Stderr)
	}
}
