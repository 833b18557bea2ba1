package answers

import (
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// Deprecated: Use [MajorityQuotaUsage].
func AgreedSpace(responses [][]QuotaUsage) []QuotaUsage { return MajorityQuotaUsage(responses) }

// Deprecated: Use [HasQuotaAlarm].
func Alarmed(m QuotaUsage) bool { return HasQuotaAlarm(m) }

// Deprecated: Use [HealthResponse].
type Answer = HealthResponse

// Deprecated: Use [VoterCountHook].
func AsksVoters(hooks kustomize.Hooks) *kustomize.Hook { return VoterCountHook(hooks) }

// Deprecated: Use [EvaluateHealth].
func Judge(gate kustomize.Gate, port int, answers []HealthResponse, hosts []string) []string {
	return EvaluateHealth(gate, port, answers, hosts)
}

// Deprecated: Use [EvaluateHealthForScaleUp].
func JudgeGrowing(gate kustomize.Gate, port int, answers []HealthResponse, hosts, unavailable []string) []string {
	return EvaluateHealthForScaleUp(gate, port, answers, hosts, unavailable)
}

// Deprecated: Use [EvaluateHealthExcluding].
func JudgeWithout(gate kustomize.Gate, port int, answers []HealthResponse, hosts, unavailable []string) []string {
	return EvaluateHealthExcluding(gate, port, answers, hosts, unavailable)
}

// Deprecated: Use [SupportsQuorumQuery].
func KnowsQuorum(hooks kustomize.Hooks) bool { return SupportsQuorumQuery(hooks) }

// Deprecated: Use [QuorumStatus].
type QuorumAnswer = QuorumStatus

// Deprecated: Use [QuorumQueryConcurrency].
const QuorumAtOnce = QuorumQueryConcurrency

// Deprecated: Use [QuorumQueryTimeout].
const QuorumPatience = QuorumQueryTimeout

// Deprecated: Use [ReadBackupTime].
func ReadBackup(hook kustomize.Hook, stdout string) (time.Time, error) {
	return ReadBackupTime(hook, stdout)
}

// Deprecated: Use [ReadPlacement].
func ReadPlacing(query kustomize.Hook, stdout string) (regions.RangePlacement, error) {
	return ReadPlacement(query, stdout)
}

// Deprecated: Use [ReadVoterCounts].
func ReadRules(hooks kustomize.Hooks, stdout string) ([]regions.ReplicationRule, error) {
	return ReadVoterCounts(hooks, stdout)
}

// Deprecated: Use [ReadQuotaUsage].
func ReadSpace(query kustomize.QuotaHooks, stdout string) ([]QuotaUsage, error) {
	return ReadQuotaUsage(query, stdout)
}

// Deprecated: Use [QuotaUsage].
type Space = QuotaUsage

// Deprecated: Use [QuotaUsage.HasQuotaHeadroom].
func (s QuotaUsage) HasRoom(quota int64) bool { return s.HasQuotaHeadroom(quota) }

// Deprecated: Use [FailedOutput].
func Unanswered(argv []string, reason string) Output { return FailedOutput(argv, reason) }

// Deprecated: Use [CheckMemberAddress].
func ReadAddress(query kustomize.Address, stdout, host string, port int) (string, bool, error) {
	return CheckMemberAddress(query, stdout, host, port)
}

// Deprecated: Use [CountVotingMembers].
func ReadVoters(query kustomize.Voters, stdout string) ([]regions.ReplicationRule, error) {
	return CountVotingMembers(query, stdout)
}
