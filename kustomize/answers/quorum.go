package answers

import (
	"strings"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// QuorumAnswer is the answer of one replica to something that only a database with a quorum can answer.
type QuorumAnswer struct {
	Replica regions.ReplicaID
	// Serves: the database answered.
	Serves bool
	// Problem says why it is not known. It is empty if the database answered, and also if it said that it has no quorum.
	Problem string
}

// ReadQuorum reads what the hooks Serves and NoQuorum printed in a replica. Both are asked at the same time. There is no quorum
// only if the database says so itself: a command that was refused, interrupted or failed otherwise proves nothing.
func ReadQuorum(hooks kustomize.Hooks, id regions.ReplicaID, serves, noQuorum Output) QuorumAnswer {
	answer := QuorumAnswer{Replica: id}
	switch {
	case serves.Failure == "" && serves.ExitCode == 0:
		answer.Serves = true
	case noQuorum.Failure != "":
		answer.Problem = noQuorum.Failure
	case hooks.NoQuorum.Done(noQuorum.text()):
	case noQuorum.ExitCode == 0:
		answer.Problem = "cannot determine whether the database has a quorum. A test read failed or timed out, but the replica does not " +
			"report that quorum is lost"
	default:
		answer.Problem = ended(kustomize.Table{Name: "quorum"}, noQuorum)
	}
	return answer
}

// Unanswered returns the output of a command that could not be run, or not to its end. It contains the reason without the
// command's arguments, which would not help readers.
func Unanswered(argv []string, reason string) Output {
	return Output{Failure: strings.ReplaceAll(reason, strings.Join(argv, " "), argv[0])}
}

// QuorumPatience is the total time for asking replicas whether they have a quorum.
const QuorumPatience = 30 * time.Second

// QuorumAtOnce is the largest number of replicas that are asked at the same time.
const QuorumAtOnce = 64

// KnowsQuorum reports whether replicas can be asked whether they have a quorum.
func KnowsQuorum(hooks kustomize.Hooks) bool { return hooks.Serves != nil && hooks.NoQuorum != nil }
