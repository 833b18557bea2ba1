package planner

import (
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// Package kustomize/answers parses database output. This file keeps aliases for existing callers.

// Answer is an alias of answers.HealthResponse.
type Answer = answers.HealthResponse

// Output is an alias of answers.Output.
type Output = answers.Output

// QuorumAnswer is an alias of answers.QuorumStatus.
type QuorumAnswer = answers.QuorumStatus

// Disk is an alias of answers.Disk.
type Disk = answers.Disk

// Aliases of the constants in kustomize/answers.
const (
	QuorumPatience = answers.QuorumQueryTimeout
	QuorumAtOnce   = answers.QuorumQueryConcurrency
)

// Judge calls [answers.EvaluateHealth].
func Judge(gate kustomize.Gate, port int, responses []Answer, hosts []string) []string {
	return answers.EvaluateHealth(gate, port, responses, hosts)
}

// JudgeGrowing calls [answers.EvaluateHealthForScaleUp].
func JudgeGrowing(gate kustomize.Gate, port int, responses []Answer, hosts, absent []string) []string {
	return answers.EvaluateHealthForScaleUp(gate, port, responses, hosts, absent)
}

// JudgeWithout calls [answers.EvaluateHealthExcluding].
func JudgeWithout(gate kustomize.Gate, port int, responses []Answer, hosts, absent []string) []string {
	return answers.EvaluateHealthExcluding(gate, port, responses, hosts, absent)
}

// ReadLeader calls [answers.ReadLeader].
func ReadLeader(ask kustomize.LeaderQuery, stdout string) (self string, leader string, err error) {
	return answers.ReadLeader(ask, stdout)
}

// ReadAddress calls [answers.ReadAddress].
func ReadAddress(cfg kustomize.Address, stdout, host string, port int) (member string, right bool, err error) {
	return answers.ReadAddress(cfg, stdout, host, port)
}

// ReadReplication calls [answers.ReadReplication].
func ReadReplication(cfg kustomize.Replication, stdout string) ([]regions.ReplicationRule, error) {
	return answers.ReadReplication(cfg, stdout)
}

// ReadVoters calls [answers.ReadVoters].
func ReadVoters(cfg kustomize.Voters, stdout string) ([]regions.ReplicationRule, error) {
	return answers.ReadVoters(cfg, stdout)
}

// ReadDisks calls [answers.ReadDisks].
func ReadDisks(cfg kustomize.DiskUsageQuery, stdout string) ([]Disk, error) {
	return answers.ReadDisks(cfg, stdout)
}

// ReadQuorum calls [answers.ReadQuorum].
func ReadQuorum(hooks kustomize.Hooks, id regions.ReplicaID, serves, noQuorum Output) QuorumAnswer {
	return answers.ReadQuorum(hooks, id, serves, noQuorum)
}

// KnowsQuorum calls [answers.SupportsQuorumQuery].
func KnowsQuorum(hooks kustomize.Hooks) bool { return answers.SupportsQuorumQuery(hooks) }

// Unanswered calls [answers.FailedOutput].
func Unanswered(argv []string, reason string) Output { return answers.FailedOutput(argv, reason) }
