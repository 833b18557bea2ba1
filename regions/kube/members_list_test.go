package kube

import (
	"testing"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// The format must be stable: pods depend on the ConfigMap's name and keys, and later versions must recognise a closed list.
func TestMemberListConfigMapFormat(t *testing.T) {
	t.Parallel()
	first, second := regions.ReplicaID{Cluster: "use1", Pool: "bank"}, regions.ReplicaID{Cluster: "usw1", Pool: "bank"}
	members := regions.DatabaseMembers{
		{ID: "7", Address: "https://a:2380", Replica: first}, {ID: "8", Address: "https://b:2380", Replica: second},
	}
	for _, c := range []struct {
		list        regions.MemberList
		state, text string
	}{
		{regions.ClosedMemberList(), "existing", "closed=http://closed.invalid:1"},
		{regions.JoinMemberList(second, members), "existing", "member-7=https://a:2380,bank-0.usw1=https://b:2380"},
		{
			regions.BootstrapMemberList([]string{"bank-0.usw1=https://b:2380", "bank-0.use1=https://a:2380"}),
			"new", "bank-0.use1=https://a:2380,bank-0.usw1=https://b:2380",
		},
	} {
		cluster, clientset := newFakeCluster()
		assert.NilError(t, cluster.WriteMemberList(t.Context(), "db", "bank", c.list))
		stored, err := clientset.CoreV1().ConfigMaps("db").Get(t.Context(), "quorate-bank-members", metav1.GetOptions{})
		assert.NilError(t, err)
		assert.DeepEqual(t, stored.Data, map[string]string{"state": c.state, "list": c.text})
		read, err := cluster.readMemberList(t.Context(), Scope{Deployment: "bank", Namespace: "db", MemberList: true})
		assert.NilError(t, err)
		assert.Assert(t, read.State == c.state && read.List == c.text, "%+v", read)
		// an empty resourceVersion means create
		assert.ErrorIs(t, cluster.WriteMemberList(t.Context(), "db", "bank", c.list), ErrObjectChanged)
	}
}

// A container does not start if a key is missing, and users' start scripts depend on the values.
func TestStartupStateConfigMapFormat(t *testing.T) {
	t.Parallel()
	first, second := regions.ReplicaID{Cluster: "use1", Pool: "bank"}, regions.ReplicaID{Cluster: "usw1", Pool: "bank"}
	topology := &regions.Topology{ProfileSource: &profiles.Source{}}
	topology.ProfileSource.Profile.Members.StartupState = true
	for _, c := range []struct {
		list                                         regions.MemberList
		state, entries, joiner, generation, replicas string
	}{
		{topology.ClosedMemberList(), "closed", "", "", "", ""},
		{regions.JoiningState(second, "b", "17", []string{"1=a"}), "joining", "1=a", "b", "17", "usw1/bank-0"},
		{
			regions.BootstrappingState([]regions.ReplicaID{second, first}, []string{"2=b", "1=a"}),
			"bootstrapping", "1=a,2=b", "", "0", "use1/bank-0,usw1/bank-0",
		},
	} {
		cluster, clientset := newFakeCluster()
		assert.NilError(t, cluster.WriteMemberList(t.Context(), "db", "bank", c.list))
		stored, err := clientset.CoreV1().ConfigMaps("db").Get(t.Context(), "quorate-bank-members", metav1.GetOptions{})
		assert.NilError(t, err)
		assert.DeepEqual(t, stored.Data, map[string]string{
			"format_version": "1.0", "state": c.state, "list": c.entries, "joiner": c.joiner,
			"generation": c.generation, "replicas": c.replicas,
		})
		assert.Assert(t, regions.ParseMemberList(stored.Data, "1").Matches(c.list))
	}
}
