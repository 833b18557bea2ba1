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

// regroupings lists the phases of checkMembershipChanges in which writes may stall for at most a leader election.
var regroupings = []string{"two members come", "a disk is replaced", "a region goes", "a region comes, two members go"}

// changesItsMembers scales from three members to five, replaces one volume, removes and adds a region, and scales back to three. The
// original members in eu1 and us1 never restart.
func (d *deployment) changesItsMembers(c *client) {
	d.t.Helper()
	second := d.settings.Name + "-1"
	d.regroups(c, "two members come", nil, func(s *settings) { s.Clusters[0].Replicas, s.Clusters[1].Replicas = 2, 2 })
	d.replacesADisk(c, "us1", second)

	all := d.settings.Clusters // each cluster has one node, so two regions tolerate no failure
	d.regroups(c, "a region goes", []string{"ap1/" + d.pod()}, func(s *settings) { s.Survives, s.Clusters = "none", all[:2] })

	d.leads("us1", second) // this member is removed next
	d.regroups(c, "a region comes, two members go", []string{"eu1/" + second, "us1/" + second}, func(s *settings) {
		s.Survives, s.Clusters = "region", all
		s.Clusters[0].Replicas, s.Clusters[1].Replicas = 1, 1
	})
	assert.DeepEqual(d.t, d.keptDisks(), []string{"ap1/" + d.pod(), "eu1/" + second, "us1/" + second, "us1/" + second})
	d.expectEmpty()
}

// regroups applies a topology change, which must terminate exactly the named replicas.
func (d *deployment) regroups(c *client, phase string, ended []string, change func(*settings)) {
	d.t.Helper()
	before := d.processes()
	d.write(change)
	c.begins(phase)
	d.narrated("apply", "--auto-approve")
	c.writes(20)
	d.ranOn(before, ended...)
	d.isAsDeclared()
}

// narrated runs quorate, expects success and logs the output.
func (d *deployment) narrated(args ...string) {
	d.t.Helper()
	began := time.Now()
	r := d.expect(0, args...)
	d.t.Logf("quorate %s took %s:\n%s%s", args[0], time.Since(began).Round(time.Second), r.Stdout, r.Stderr)
}

// replacesADisk checks that a member whose volume was deleted cannot rejoin, and that `replace` adds it with a new member ID.
func (d *deployment) replacesADisk(c *client, cluster, pod string) {
	d.t.Helper()
	replica, before, former := cluster+"/"+pod, d.processes(), d.members()
	c.begins("a disk is lost")
	d.deletesDisk(cluster, pod)
	d.staysOut(cluster, pod)
	assert.DeepEqual(d.t, d.members(), former)

	c.begins("a disk is replaced")
	d.narrated("replace", replica, "--auto-approve")
	c.writes(20)
	d.ranOn(before, replica)
	d.isAsDeclared()
	if id := d.members()[replica]; id == former[replica] {
		d.t.Errorf("%s votes with an empty volume under its previous member ID %s", replica, id)
	}
}

// deletesDisk makes a replica restart with an empty volume.
func (d *deployment) deletesDisk(cluster, pod string) {
	d.t.Helper()
	if r := d.fleet.kubectl(d.t, cluster, "delete", "-n", d.settings.Name, "pvc/datadir-"+pod, "pod/"+pod); r.Code != 0 {
		d.t.Fatal(r.Stderr)
	}
}

// staysOut waits until etcd in the pod exits because it is not in the member list.
func (d *deployment) staysOut(cluster, name string) {
	d.t.Helper()
	eventually(d.t, "the replica with an empty volume has exited", func() string {
		pods := d.fleet.clients[cluster].CoreV1().Pods(d.settings.Name)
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

// processes is keyed by cluster/pod.
func (d *deployment) processes() map[string]string {
	d.t.Helper()
	out := map[string]string{}
	for _, cluster := range clusterNames {
		pods, err := d.fleet.clients[cluster].CoreV1().Pods(d.settings.Name).List(d.t.Context(),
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

// ranOn checks that, of the containers in before, exactly those of the named replicas have terminated.
func (d *deployment) ranOn(before map[string]string, ended ...string) {
	d.t.Helper()
	now := d.processes()
	for replica, process := range before {
		if same := now[replica] == process; same == slices.Contains(ended, replica) {
			d.t.Errorf("%s ran as %s, and now as %q; only %v should have been terminated", replica, process, now[replica], ended)
		}
	}
}

// members returns hexadecimal member IDs by cluster/pod, and checks that all members are voters.
func (d *deployment) members() map[string]string {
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

// isAsDeclared checks that the members and pods are the topology's replicas, and that the member list is closed, so that an empty volume
// can neither bootstrap nor join a cluster.
func (d *deployment) isAsDeclared() {
	d.t.Helper()
	var declared []string
	for _, c := range d.settings.Clusters {
		for ordinal := range c.Replicas {
			declared = append(declared, fmt.Sprintf("%s/%s-%d", c.Name, d.settings.Name, ordinal))
		}
		list, err := d.fleet.clients[c.Name].CoreV1().ConfigMaps(d.settings.Name).Get(d.t.Context(),
			regions.MemberListName(d.settings.Name), metav1.GetOptions{})
		assert.NilError(d.t, err)
		assert.DeepEqual(d.t, list.Data, map[string]string{"state": "existing", "list": regions.ClosedList().List})
	}
	slices.Sort(declared)
	assert.DeepEqual(d.t, slices.Sorted(maps.Keys(d.members())), declared)
	assert.DeepEqual(d.t, slices.Sorted(maps.Keys(d.processes())), declared)
}

func (d *deployment) leads(cluster, pod string) {
	d.t.Helper()
	id := d.members()[cluster+"/"+pod]
	var all []string
	for _, c := range d.settings.Clusters {
		for ordinal := range c.Replicas {
			all = append(all, fmt.Sprintf("%s://%s-%d.%s.%[2]s.db.example.com:2379", d.scheme(), d.settings.Name, ordinal, c.Name))
		}
	}
	eventually(d.t, pod+" leads", func() string {
		if r := d.etcdctl("eu1", "--endpoints="+strings.Join(all, ","), "move-leader", id); r.Code != 0 {
			return r.Stderr
		}
		return ""
	})
}

// keptDisks returns the replicas that `quorate volumes` lists, sorted.
func (d *deployment) keptDisks() []string {
	d.t.Helper()
	var doc struct{ Volumes []struct{ Replica string } }
	assert.NilError(d.t, json.Unmarshal([]byte(d.expect(0, "volumes", "--output", "json").Stdout), &doc))
	var out []string
	for _, v := range doc.Volumes {
		out = append(out, v.Replica)
	}
	slices.Sort(out)
	return out
}

// losesTwoDisks leaves eu1 and us1 with empty volumes and partitioned from ap1. The database does not recover from this.
func (d *deployment) losesTwoDisks() {
	d.t.Helper()
	d.t.Cleanup(func() { d.fleet.must(d.t, "heal") })
	for _, cluster := range []string{"eu1", "us1"} {
		d.fleet.must(d.t, "partition", "ap1", cluster)
	}
	for _, cluster := range []string{"eu1", "us1"} {
		d.deletesDisk(cluster, d.pod())
	}
}

// isFoundedOnce checks that two of three members with empty volumes do not bootstrap a second cluster.
func (d *deployment) isFoundedOnce() {
	d.t.Helper()
	d.losesTwoDisks()
	for _, cluster := range []string{"eu1", "us1"} {
		d.staysOut(cluster, d.pod())
	}
}
