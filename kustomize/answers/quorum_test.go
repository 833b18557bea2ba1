package answers_test

import (
	"testing"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// The output is from etcd v3.6.16 and from CockroachDB's source code.
func TestReadQuorum(t *testing.T) {
	t.Parallel()
	failed := answers.Output{Stderr: "Error: context deadline exceeded", ExitCode: 1}
	const status = `[{"Endpoint":"http://127.0.0.1:2379","Status":{"header":{"cluster_id":17300438976491492131,"member_id":13668033151171901709,"revision":1,"raft_term":2},"version":"3.6.16"`
	for name, test := range map[string]struct {
		profile                  string
		serves, noQuorum         answers.Output
		wantNoQuorum, wantQuorum bool
	}{
		"etcd serves":        {"etcd", answers.Output{}, answers.Output{Stdout: status + `,"leader":13668033151171901709}}]`}, false, true},
		"etcd has no leader": {"etcd", failed, answers.Output{Stdout: status + `,"errors":["etcdserver: no leader"]}}]`}, true, false},
		"etcd elects one": {
			"etcd", answers.Output{}, answers.Output{Stdout: status + `,"errors":["etcdserver: no leader"]}}]`}, false, true,
		},
		"etcd is slow": {"etcd", failed, answers.Output{Stdout: status + `,"leader":13668033151171901709}}]`}, false, false},
		"etcd does not listen": {
			"etcd", failed, answers.Output{
				Stdout: "null", ExitCode: 1,
				Stderr: `{"level":"warn","error":"rpc error: code = DeadlineExceeded desc = context deadline exceeded while waiting for connections to become ready"}
Failed to get the status of endpoint http://127.0.0.1:2379 (context deadline exceeded)`,
			}, false, false,
		},
		"a command is refused": {"etcd", answers.Output{Failure: "forbidden"}, answers.Output{Failure: "forbidden"}, false, false},
		"a range has no quorum": {"cockroachdb", answers.Output{Failure: "it took too long"}, answers.Output{
			ExitCode: 1,
			Stderr:   "ERROR: query execution canceled due to statement timeout\nSQLSTATE: 57014\nFailed running \"sql\"",
		}, true, false},
		"a range has had none for long": {"cockroachdb", answers.Output{Failure: "it took too long"}, answers.Output{
			ExitCode: 1,
			Stderr:   "ERROR: replica unavailable: (n1,s1):1 unable to serve request to r10: lost quorum (down: (n2,s2):2)",
		}, true, false},
		"a node waits for others": {
			"cockroachdb", failed, answers.Output{Stderr: "ERROR: cannot dial server.\nIs the server running?", ExitCode: 1}, false, false,
		},
		"there is no client": {"cockroachdb", answers.Output{ExitCode: 127}, answers.Output{ExitCode: 127}, false, false},
	} {
		profile, err := kustomize.LoadProfile(test.profile)
		if err != nil {
			t.Fatal(err)
		}
		got := answers.ReadQuorum(profile.Hooks, regions.ReplicaID{}, test.serves, test.noQuorum)
		if got.Serves != test.wantQuorum || (got.Problem == "" && !got.Serves) != test.wantNoQuorum {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
