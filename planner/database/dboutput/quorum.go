package dboutput

import (
	"strings"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// QuorumStatus is the result of probing one replica for a quorum.
type QuorumStatus struct {
	Replica regions.ReplicaID
	// HasQuorumRead is true if a read that needs a quorum succeeded.
	HasQuorumRead bool
	// Problem is the reason why the status is unknown. It is empty if the read succeeded or the replica reported quorum loss.
	Problem string
}

// ReadQuorum evaluates the output of the QuorumRead and NoQuorum hooks, which run concurrently. Only the database's own report counts as
// quorum loss; a denied, interrupted or otherwise failed command is inconclusive.
func ReadQuorum(profile profiles.Hooks, id regions.ReplicaID, serves, noQuorum Output) QuorumStatus {
	answer := QuorumStatus{Replica: id}
	switch {
	case serves.Failure == "" && serves.ExitCode == 0:
		answer.HasQuorumRead = true
	case noQuorum.Failure != "":
		answer.Problem = noQuorum.Failure
	case profile.NoQuorum.IsAlreadyDone(noQuorum.combinedOutput()):
	case noQuorum.ExitCode == 0:
		answer.Problem = "cannot determine whether the database has a quorum. A test read failed or timed out, but the replica does not " +
			"report that quorum is lost"
	default:
		answer.Problem = describeCommandFailure(profiles.HealthTable{Name: "quorum"}, noQuorum)
	}
	return answer
}

// FailedOutput returns the Output of a command that could not run or finish. The command's arguments are removed from the reason.
func FailedOutput(argv []string, reason string) Output {
	return Output{Failure: strings.ReplaceAll(reason, profiles.DescribeCommand(argv), profiles.ProgramName(argv))}
}

// QuorumQueryTimeout is the total time allowed for probing the replicas.
const QuorumQueryTimeout = 30 * time.Second

// QuorumQueryConcurrency is the maximum number of replicas probed in parallel.
const QuorumQueryConcurrency = 64

// SupportsQuorumQuery reports whether the profile has both quorum hooks.
func SupportsQuorumQuery(profile profiles.Hooks) bool {
	return profile.QuorumRead != nil && profile.NoQuorum != nil
}
