package containers

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// membershipChangePhases lists the phases of checkMembershipChanges in which writes may stall for at most a leader election.
var membershipChangePhases = []string{"two members come", "a disk is replaced", "a region goes", "a region comes, two members go"}

// checkMembershipChanges scales from three members to five, replaces one volume, removes and adds a region, and scales back to three. The
// original members in eu1 and us1 never restart.
func (d *etcdDeployment) checkMembershipChanges(c *workloadClient) {
	d.t.Helper()
	second := d.settings.Name + "-1"
	d.applyMembershipChange(c, "two members come", nil, func(s *topologySettings) { s.Clusters[0].Replicas, s.Clusters[1].Replicas = 2, 2 })
	d.checkMemberReplacement(c, "us1", second)

	all := d.settings.Clusters // each cluster has one node, so two regions tolerate no failure
	d.applyMembershipChange(c, "a region goes", []string{"ap1/" + d.firstPodName()}, func(s *topologySettings) {
		s.Survives, s.Clusters, s.LeaderRegion = "none", all[:2], "us-east"
	})
	assert.Equal(d.t, d.readStatus().Leadership.Region, "us-east")

	d.transferLeadershipTo("us1", second) // this member is removed next
	d.applyMembershipChange(c, "a region comes, two members go", []string{"eu1/" + second, "us1/" + second}, func(s *topologySettings) {
		s.Survives, s.Clusters = "region", all
		s.Clusters[0].Replicas, s.Clusters[1].Replicas = 1, 1
	})
	assert.DeepEqual(d.t, d.replicasWithRetainedVolumes(), []string{
		"ap1/" + d.firstPodName(), "eu1/" + second, "us1/" + second,
		"us1/" + second,
	})
	d.expectEmptyPlan()
}

// applyMembershipChange applies a topology change, which must terminate exactly the named replicas.
func (d *etcdDeployment) applyMembershipChange(c *workloadClient, phase string, terminated []string, change func(*topologySettings)) {
	d.t.Helper()
	before := d.containerIDsByReplica()
	d.writeTopology(change)
	c.beginPhase(phase)
	args := []string{"apply", "--auto-approve"}
	for _, replica := range terminated {
		cluster, _, _ := strings.Cut(replica, "/")
		args = append(args, "--allow-removal", cluster)
	}
	d.mustRunAndLog(args...)
	c.waitForWrites(20)
	d.expectOnlyTheseTerminated(before, terminated...)
	d.expectMembersMatchTopology()
}

// mustRunAndLog runs quorate, expects success and logs the output.
func (d *workspace) mustRunAndLog(args ...string) {
	d.t.Helper()
	began := time.Now()
	r := d.expectExit(0, args...)
	d.t.Logf("quorate %s took %s:\n%s%s", args[0], time.Since(began).Round(time.Second), r.Stdout, r.Stderr)
}

// checkMemberReplacement checks that a member whose volume was deleted cannot rejoin, and that `replace` adds it with a new member ID.
func (d *etcdDeployment) checkMemberReplacement(c *workloadClient, cluster, pod string) {
	d.t.Helper()
	replica, before, previous := cluster+"/"+pod, d.containerIDsByReplica(), d.memberIDsByReplica()
	c.beginPhase("a disk is lost")
	d.deletePVCAndPod(cluster, pod)
	d.expectEmptyMemberCannotJoin(cluster, pod)
	assert.DeepEqual(d.t, d.memberIDsByReplica(), previous)

	c.beginPhase("a disk is replaced")
	d.mustRunAndLog("replace", replica, "--auto-approve")
	c.waitForWrites(20)
	d.expectOnlyTheseTerminated(before, replica)
	d.expectMembersMatchTopology()
	if id := d.memberIDsByReplica()[replica]; id == previous[replica] {
		d.t.Errorf("%s votes with an empty volume under its previous member ID %s", replica, id)
	}
}

// deletePVCAndPod makes a replica restart with an empty volume.
func (d *etcdDeployment) deletePVCAndPod(cluster, pod string) {
	d.t.Helper()
	if r := d.sandbox.kubectl(d.t, cluster, "delete", "-n", d.settings.Name, "pvc/datadir-"+pod, "pod/"+pod); r.Code != 0 {
		d.t.Fatal(r.Stderr)
	}
}

// expectEmptyMemberCannotJoin waits until etcd in the pod exits because it is not in the member list.
func (d *etcdDeployment) expectEmptyMemberCannotJoin(cluster, name string) {
	d.t.Helper()
	eventually(d.t, "the replica with an empty volume has exited", func() string {
		pods := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name)
		pod, err := pods.Get(d.t.Context(), name, metav1.GetOptions{})
		if err != nil {
			return err.Error()
		}
		failed := slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
			return c.State.Terminated != nil || c.LastTerminationState.Terminated != nil
		})
		log, _ := pods.GetLogs(name, &corev1.PodLogOptions{}).DoRaw(d.t.Context()) // there is no log before the container has run
		if !failed || !strings.Contains(string(log), "couldn't find local name") {
			return fmt.Sprintf("%s/%s is %s, exited: %t", cluster, name, pod.Status.Phase, failed)
		}
		return ""
	})
}

// containerIDsByReplica is keyed by cluster/pod.
func (d *etcdDeployment) containerIDsByReplica() map[string]string {
	d.t.Helper()
	out := map[string]string{}
	for _, cluster := range clusterNames {
		pods, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).List(d.t.Context(),
			metav1.ListOptions{LabelSelector: "app.kubernetes.io/component=database"})
		assert.NilError(d.t, err)
		for _, pod := range pods.Items {
			out[cluster+"/"+pod.Name] = ""
			for _, c := range pod.Status.ContainerStatuses {
				out[cluster+"/"+pod.Name] += c.ContainerID
			}
		}
	}
	return out
}

// expectOnlyTheseTerminated checks that, of the containers in before, exactly those of the named replicas have terminated.
func (d *etcdDeployment) expectOnlyTheseTerminated(before map[string]string, terminated ...string) {
	d.t.Helper()
	now := d.containerIDsByReplica()
	for replica, containerID := range before {
		if same := now[replica] == containerID; same == slices.Contains(terminated, replica) {
			d.t.Errorf("%s ran as %s, and now as %q; only %v should have been terminated", replica, containerID, now[replica], terminated)
		}
	}
}

// memberIDsByReplica returns hexadecimal member IDs by cluster/pod, and checks that all members are voters.
func (d *etcdDeployment) memberIDsByReplica() map[string]string {
	d.t.Helper()
	var list struct {
		Members []struct {
			ID        uint64
			Name      string
			IsLearner bool
		}
	}
	r := d.etcdctl("eu1", "member", "list", "--write-out", "json")
	assert.NilError(d.t, json.Unmarshal([]byte(r.Stdout), &list), r.Stderr)
	out := map[string]string{}
	for _, m := range list.Members {
		pod, cluster, _ := strings.Cut(m.Name, ".")
		out[cluster+"/"+pod] = fmt.Sprintf("%x", m.ID)
		if m.IsLearner {
			d.t.Errorf("%s is not a voter", m.Name)
		}
	}
	return out
}

// expectMembersMatchTopology checks that the members and pods are the topology's replicas, and that the member list is closed, so that an
// empty volume can neither bootstrap nor join a cluster.
func (d *etcdDeployment) expectMembersMatchTopology() {
	d.t.Helper()
	var declared []string
	for _, c := range d.settings.Clusters {
		for ordinal := range c.Replicas {
			declared = append(declared, fmt.Sprintf("%s/%s-%d", c.Name, d.settings.Name, ordinal))
		}
		list, err := d.sandbox.clients[c.Name].CoreV1().ConfigMaps(d.settings.Name).Get(d.t.Context(),
			regions.MemberListName(d.settings.Name), metav1.GetOptions{})
		assert.NilError(d.t, err)
		assert.DeepEqual(d.t, list.Data, map[string]string{"state": "existing", "list": regions.ClosedMemberList().List})
	}
	slices.Sort(declared)
	assert.DeepEqual(d.t, slices.Sorted(maps.Keys(d.memberIDsByReplica())), declared)
	assert.DeepEqual(d.t, slices.Sorted(maps.Keys(d.containerIDsByReplica())), declared)
}

func (d *etcdDeployment) transferLeadershipTo(cluster, pod string) {
	d.t.Helper()
	id := d.memberIDsByReplica()[cluster+"/"+pod]
	var all []string
	for _, c := range d.settings.Clusters {
		for ordinal := range c.Replicas {
			all = append(all, fmt.Sprintf("%s://%s-%d.%s.%[2]s.db.example.com:2379", d.urlScheme(), d.settings.Name, ordinal, c.Name))
		}
	}
	eventually(d.t, pod+" leads", func() string {
		if r := d.etcdctl("eu1", "--endpoints="+strings.Join(all, ","), "move-leader", id); r.Code != 0 {
			return r.Stderr
		}
		return ""
	})
}

// replicasWithRetainedVolumes returns the replicas that `quorate volumes` lists, sorted.
func (d *etcdDeployment) replicasWithRetainedVolumes() []string {
	d.t.Helper()
	var doc struct{ Volumes []struct{ Replica string } }
	assert.NilError(d.t, json.Unmarshal([]byte(d.expectExit(0, "volumes", "--output", "json").Stdout), &doc))
	var out []string
	for _, v := range doc.Volumes {
		out = append(out, v.Replica)
	}
	slices.Sort(out)
	return out
}

// wipeTwoMembersAndIsolateThird leaves eu1 and us1 with empty volumes and partitioned from ap1. The database does not recover from this.
func (d *etcdDeployment) wipeTwoMembersAndIsolateThird() {
	d.t.Helper()
	d.t.Cleanup(func() { d.sandbox.mustRunSandboxCLI(d.t, "heal") })
	for _, cluster := range []string{"eu1", "us1"} {
		d.sandbox.mustRunSandboxCLI(d.t, "partition", "ap1", cluster)
	}
	for _, cluster := range []string{"eu1", "us1"} {
		d.deletePVCAndPod(cluster, d.firstPodName())
	}
}

// checkNoSecondBootstrap checks that two of three members with empty volumes do not bootstrap a second cluster.
func (d *etcdDeployment) checkNoSecondBootstrap() {
	d.t.Helper()
	d.wipeTwoMembersAndIsolateThird()
	for _, cluster := range []string{"eu1", "us1"} {
		d.expectEmptyMemberCannotJoin(cluster, d.firstPodName())
	}
}
