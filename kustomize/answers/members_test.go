package answers_test

import (
	"os"
	"path/filepath"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

func membersOf(t *testing.T, profile string) kustomize.Members {
	t.Helper()
	p, err := kustomize.LoadProfile(profile)
	assert.NilError(t, err)
	return p.Members
}

// printedByEtcd returns recorded output. The lists and the last line of errors are the same in v3.6.16 and v3.7.3.
func printedByEtcd(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", "etcd", name))
	assert.NilError(t, err)
	return string(data)
}

func TestMembersOfARealEtcd(t *testing.T) {
	member := func(id, name string, started, learner bool) regions.DatabaseMember {
		host := name + ".kv.db.example.com"
		return regions.DatabaseMember{
			ID: id, Address: "http://" + host + ":2380", Host: host, Started: started, Live: true, Learner: learner,
		}
	}
	eu, us := member("93943231405812643", "kv-0.eu1", true, false), member("3810961428118664096", "kv-0.us1", true, false)
	ap := member("11655975747234347799", "kv-0.ap1", true, false)
	for file, want := range map[string]regions.DatabaseMembers{
		"founder-unstarted.json": {eu, us, member(ap.ID, "kv-0.ap1", false, false)}, // it has a name although it has not started
		"learner-unstarted.json": {member("89982865672603420", "kv-1.eu1", false, true), eu, us, ap},
		"learner.json":           {member("89982865672603420", "kv-1.eu1", true, true), eu, us, ap},
		"lost.json":              {eu, us, ap}, // the list does not show that the last member lost its volume
	} {
		got, err := answers.ReadMembers(*membersOf(t, "etcd").List, printedByEtcd(t, file))
		assert.NilError(t, err, file)
		assert.DeepEqual(t, got, want)
	}
}

// If accepted, each of these would suggest that a member was removed, or inject text into a command's arguments.
func TestWhatIsNoListOfMembers(t *testing.T) {
	for _, stdout := range []string{
		"", "{}", `{"members":[]}`, `{"members":[{"peerURLs":["http://a:1"]}]}`, `{"members":[{"ID":"--all","peerURLs":["http://a:1"]}]}`,
		printedByEtcd(t, "learner.json")[:300], printedByEtcd(t, "list-no-quorum.txt"),
	} {
		_, err := answers.ReadMembers(*membersOf(t, "etcd").List, stdout)
		assert.Assert(t, err != nil, stdout)
	}
}

func TestRefusalsOfARealEtcd(t *testing.T) {
	m := membersOf(t, "etcd")
	for file, want := range map[string]struct {
		hook        *kustomize.Hook
		done, later bool
	}{
		"add-too-early.txt":      {hook: m.PreAdd, later: true},
		"add-again.txt":          {hook: m.PreAdd, done: true}, // within the same second
		"add-of-a-member.txt":    {hook: m.PreAdd, done: true},
		"add-second-learner.txt": {hook: m.PreAdd},
		"promote-too-early.txt":  {hook: m.PostAdd, later: true},
		"promote-no-quorum.txt":  {hook: m.PostAdd, later: true},
		"promote-again.txt":      {hook: m.PostAdd, done: true},
		"promote-unknown.txt":    {hook: m.PostAdd},
		"remove-of-needed.txt":   {hook: m.PreRemove, later: true},
		"remove-no-quorum.txt":   {hook: m.PreRemove, later: true},
		"remove-again.txt":       {hook: m.PreRemove, done: true},
	} {
		said := printedByEtcd(t, file)
		if done, later := want.hook.Done(said), m.Later(said); done != want.done || later != want.later {
			t.Errorf("%s counts as done: %t, as retryable: %t", file, done, later)
		}
	}
}

// The rows follow "Node Shutdown" on cockroachlabs.com, in the CSV format of pkg/cli.
func TestMembersOfCockroachDB(t *testing.T) {
	m := membersOf(t, "cockroachdb")
	got, err := answers.ReadMembers(*m.List, "id,address,is_live,gossiped_replicas,membership\n"+
		"1,a:26257,t,73,active\n2,b:26257,t,39,decommissioning\n3,c:26257,f,NULL,active\n4,NULL,f,NULL,decommissioned\n")
	assert.NilError(t, err)
	assert.DeepEqual(t, got, regions.DatabaseMembers{
		{ID: "1", Address: "a:26257", Host: "a", Started: true, Live: true, Holds: 73},
		{ID: "2", Address: "b:26257", Host: "b", Started: true, Live: true, Holds: 39, Leaving: true},
		{ID: "3", Address: "c:26257", Host: "c", Started: true},
		{ID: "4", Started: true, Gone: true},
	})
	const header = "id,is_live,replicas,is_decommissioning,membership,is_draining,readiness,blocking_ranges\n"
	copies, told := m.CopiesLeft(header + "2,true,39,true,decommissioning,false,ready,0\n3,false,34,true,decommissioning,false,ready,0\n")
	assert.Assert(t, told && copies == 73, copies)
	_, told = m.CopiesLeft(header)
	assert.Assert(t, !told)

	blocked := func(why string) string {
		return "n2 has 6 replicas blocked with error: \"" + why + "\"\n\nERROR: Cannot decommission nodes.\n"
	}
	assert.Assert(t, m.Later(blocked("1 matching stores are currently throttled: [s5: suspect]")))
	assert.Assert(t, !m.Later(blocked("0 of 2 live stores are able to take a new replica for the range")))
}

// Before v3.6.12, changing a learner's address promotes it, even if it has not caught up.
func TestALearnerKeepsItsAddress(t *testing.T) {
	how, list := *membersOf(t, "etcd").Address, printedByEtcd(t, "learner.json")
	_, right, err := answers.ReadAddress(how, list, "kv-1.eu1.kv.db.example.com", 2379)
	assert.Assert(t, right && err == nil, err)
	member, right, err := answers.ReadAddress(how, list, "kv-0.eu1.moved.example.com", 2379)
	assert.Assert(t, member == "93943231405812643" && !right && err == nil, err)
	member, _, err = answers.ReadAddress(how, list, "kv-1.eu1.moved.example.com", 2379)
	assert.Assert(t, member == "" && err != nil)
}
