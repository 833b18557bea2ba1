package dboutput_test

import (
	"os"
	"path/filepath"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

func loadMemberHooks(t *testing.T, profile string) profiles.Members {
	t.Helper()
	p, err := kustomize.LoadProfile(profile)
	assert.NilError(t, err)
	return p.Members
}

// readEtcdctlFixture returns recorded output. The lists and the last line of errors are the same in v3.6.16 and v3.7.3.
func readEtcdctlFixture(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", "etcd", name))
	assert.NilError(t, err)
	return string(data)
}

func TestReadMembersFromEtcdOutput(t *testing.T) {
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
		got, err := dboutput.ReadMembers(*loadMemberHooks(t, "etcd").List, readEtcdctlFixture(t, file))
		assert.NilError(t, err, file)
		assert.DeepEqual(t, got, want)
	}
}

// If accepted, each of these would suggest that a member was removed, or inject text into a command's arguments.
func TestReadMembersRejectsInvalidOutput(t *testing.T) {
	for _, stdout := range []string{
		"", "{}", `{"members":[]}`, `{"members":[{"peerURLs":["http://a:1"]}]}`, `{"members":[{"ID":"--all","peerURLs":["http://a:1"]}]}`,
		readEtcdctlFixture(t, "learner.json")[:300], readEtcdctlFixture(t, "list-no-quorum.txt"),
	} {
		_, err := dboutput.ReadMembers(*loadMemberHooks(t, "etcd").List, stdout)
		assert.Assert(t, err != nil, stdout)
	}
}

func TestEtcdMembershipErrorsAreClassified(t *testing.T) {
	m := loadMemberHooks(t, "etcd")
	for file, want := range map[string]struct {
		hook            *profiles.Hook
		done, retryable bool
	}{
		"add-too-early.txt":      {hook: m.PreAdd, retryable: true},
		"add-again.txt":          {hook: m.PreAdd, done: true}, // within the same second
		"add-of-a-member.txt":    {hook: m.PreAdd, done: true},
		"add-second-learner.txt": {hook: m.PreAdd},
		"promote-too-early.txt":  {hook: m.PostAdd, retryable: true},
		"promote-no-quorum.txt":  {hook: m.PostAdd, retryable: true},
		"promote-again.txt":      {hook: m.PostAdd, done: true},
		"promote-unknown.txt":    {hook: m.PostAdd},
		"remove-of-needed.txt":   {hook: m.PreRemove, retryable: true},
		"remove-no-quorum.txt":   {hook: m.PreRemove, retryable: true},
		"remove-again.txt":       {hook: m.PreRemove, done: true},
	} {
		output := readEtcdctlFixture(t, file)
		if done, retryable := want.hook.IsAlreadyDone(output), m.IsRetryable(output); done != want.done || retryable != want.retryable {
			t.Errorf("%s counts as done: %t, as retryable: %t", file, done, retryable)
		}
	}
}

// The rows follow "Node Shutdown" on cockroachlabs.com, in the CSV format of pkg/cli.
func TestReadMembersFromCockroachDBOutput(t *testing.T) {
	m := loadMemberHooks(t, "cockroachdb")
	got, err := dboutput.ReadMembers(*m.List, "id,address,is_live,gossiped_replicas,membership\n"+
		"1,a:26257,t,73,active\n2,b:26257,t,39,decommissioning\n3,c:26257,f,NULL,active\n4,NULL,f,NULL,decommissioned\n")
	assert.NilError(t, err)
	assert.DeepEqual(t, got, regions.DatabaseMembers{
		{ID: "1", Address: "a:26257", Host: "a", Started: true, Live: true, DataCopies: 73},
		{ID: "2", Address: "b:26257", Host: "b", Started: true, Live: true, DataCopies: 39, Removing: true},
		{ID: "3", Address: "c:26257", Host: "c", Started: true},
		{ID: "4", Started: true, Removed: true},
	})
	const header = "id,is_live,replicas,is_decommissioning,membership,is_draining,readiness,blocking_ranges\n"
	copies, found := m.ParseRemainingCopies(header + "2,true,39,true,decommissioning,false,ready,0\n" +
		"3,false,34,true,decommissioning,false,ready,0\n")
	assert.Assert(t, found && copies == 73, copies)
	_, found = m.ParseRemainingCopies(header)
	assert.Assert(t, !found)

	blocked := func(why string) string {
		return "n2 has 6 replicas blocked with error: \"" + why + "\"\n\nERROR: Cannot decommission nodes.\n"
	}
	assert.Assert(t, m.IsRetryable(blocked("1 matching stores are currently throttled: [s5: suspect]")))
	assert.Assert(t, !m.IsRetryable(blocked("0 of 2 live stores are able to take a new replica for the range")))
}

// Before v3.6.12, changing a learner's address promotes it, even if it has not caught up.
func TestLearnerAddressChangeIsRefused(t *testing.T) {
	query, list := *loadMemberHooks(t, "etcd").Address, readEtcdctlFixture(t, "learner.json")
	_, upToDate, err := dboutput.CheckMemberAddress(query, list, "kv-1.eu1.kv.db.example.com", 2379)
	assert.Assert(t, upToDate && err == nil, err)
	member, upToDate, err := dboutput.CheckMemberAddress(query, list, "kv-0.eu1.moved.example.com", 2379)
	assert.Assert(t, member == "93943231405812643" && !upToDate && err == nil, err)
	member, _, err = dboutput.CheckMemberAddress(query, list, "kv-1.eu1.moved.example.com", 2379)
	assert.Assert(t, member == "" && err != nil)
}
