package dboutput_test

import (
	"testing"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// The output is from etcd v3.6.16 and from CockroachDB's source code.
func TestReadQuorum(t *testing.T) {
	t.Parallel()
	failed := dboutput.Output{Stderr: "Error: context deadline exceeded", ExitCode: 1}
	const status = `[{"Endpoint":"http://127.0.0.1:2379","Status":{"header":{"cluster_id":17300438976491492131,"member_id":13668033151171901709,"revision":1,"raft_term":2},"version":"3.6.16"`
	for name, test := range map[string]struct {
		profile                  string
		serves, noQuorum         dboutput.Output
		wantNoQuorum, wantQuorum bool
	}{
		"etcd serves":        {"etcd", dboutput.Output{}, dboutput.Output{Stdout: status + `,"leader":13668033151171901709}}]`}, false, true},
		"etcd has no leader": {"etcd", failed, dboutput.Output{Stdout: status + `,"errors":["etcdserver: no leader"]}}]`}, true, false},
		"etcd elects one": {
			"etcd", dboutput.Output{}, dboutput.Output{Stdout: status + `,"errors":["etcdserver: no leader"]}}]`}, false, true,
		},
		"etcd is slow": {"etcd", failed, dboutput.Output{Stdout: status + `,"leader":13668033151171901709}}]`}, false, false},
		"etcd does not listen": {
			"etcd", failed, dboutput.Output{
				Stdout: "null", ExitCode: 1,
				Stderr: `{"level":"warn","error":"rpc error: code = DeadlineExceeded desc = context deadline exceeded while waiting for connections to become ready"}
Failed to get the status of endpoint http://127.0.0.1:2379 (context deadline exceeded)`,
			}, false, false,
		},
		"a command is refused": {"etcd", dboutput.Output{Failure: "forbidden"}, dboutput.Output{Failure: "forbidden"}, false, false},
		"a range has no quorum": {"cockroachdb", dboutput.Output{Failure: "it took too long"}, dboutput.Output{
			ExitCode: 1,
			Stderr:   "ERROR: query execution canceled due to statement timeout\nSQLSTATE: 57014\nFailed running \"sql\"",
		}, true, false},
		"a range has had none for long": {"cockroachdb", dboutput.Output{Failure: "it took too long"}, dboutput.Output{
			ExitCode: 1,
			Stderr:   "ERROR: replica unavailable: (n1,s1):1 unable to serve request to r10: lost quorum (down: (n2,s2):2)",
		}, true, false},
		"a node waits for others": {
			"cockroachdb", failed, dboutput.Output{Stderr: "ERROR: cannot dial server.\nIs the server running?", ExitCode: 1}, false, false,
		},
		"there is no client": {"cockroachdb", dboutput.Output{ExitCode: 127}, dboutput.Output{ExitCode: 127}, false, false},
	} {
		profile, err := kustomize.LoadProfile(test.profile)
		if err != nil {
			t.Fatal(err)
		}
		got := dboutput.ReadQuorum(profile.Hooks, regions.ReplicaID{}, test.serves, test.noQuorum)
		if got.HasQuorumRead != test.wantQuorum || (got.Problem == "" && !got.HasQuorumRead) != test.wantNoQuorum {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
