package planner

import (
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// Package kustomize/answers parses database output. This file keeps aliases for existing callers.

// Answer is an alias of answers.Answer.
type Answer = answers.Answer

// Output is an alias of answers.Output.
type Output = answers.Output

// QuorumAnswer is an alias of answers.QuorumAnswer.
type QuorumAnswer = answers.QuorumAnswer

// Disk is an alias of answers.Disk.
type Disk = answers.Disk

// Aliases of the constants in kustomize/answers.
const (
	QuorumPatience = answers.QuorumPatience
	QuorumAtOnce   = answers.QuorumAtOnce
)

// Judge calls [answers.Judge].
func Judge(gate kustomize.Gate, port int, said []Answer, hosts []string) []string {
	return answers.Judge(gate, port, said, hosts)
}

// JudgeGrowing calls [answers.JudgeGrowing].
func JudgeGrowing(gate kustomize.Gate, port int, said []Answer, hosts, absent []string) []string {
	return answers.JudgeGrowing(gate, port, said, hosts, absent)
}

// JudgeWithout calls [answers.JudgeWithout].
func JudgeWithout(gate kustomize.Gate, port int, said []Answer, hosts, absent []string) []string {
	return answers.JudgeWithout(gate, port, said, hosts, absent)
}

// ReadLeader calls [answers.ReadLeader].
func ReadLeader(ask kustomize.Ask, stdout string) (self string, leader string, err error) {
	return answers.ReadLeader(ask, stdout)
}

// ReadAddress calls [answers.ReadAddress].
func ReadAddress(how kustomize.Address, stdout, host string, port int) (member string, right bool, err error) {
	return answers.ReadAddress(how, stdout, host, port)
}

// ReadReplication calls [answers.ReadReplication].
func ReadReplication(how kustomize.Replication, stdout string) ([]regions.Replication, error) {
	return answers.ReadReplication(how, stdout)
}

// ReadVoters calls [answers.ReadVoters].
func ReadVoters(how kustomize.Voters, stdout string) ([]regions.Replication, error) {
	return answers.ReadVoters(how, stdout)
}

// ReadDisks calls [answers.ReadDisks].
func ReadDisks(how kustomize.Stores, stdout string) ([]Disk, error) {
	return answers.ReadDisks(how, stdout)
}

// ReadQuorum calls [answers.ReadQuorum].
func ReadQuorum(hooks kustomize.Hooks, id regions.ReplicaID, serves, noQuorum Output) QuorumAnswer {
	return answers.ReadQuorum(hooks, id, serves, noQuorum)
}

// KnowsQuorum calls [answers.KnowsQuorum].
func KnowsQuorum(hooks kustomize.Hooks) bool { return answers.KnowsQuorum(hooks) }

// Unanswered calls [answers.Unanswered].
func Unanswered(argv []string, reason string) Output { return answers.Unanswered(argv, reason) }
