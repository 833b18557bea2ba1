package preflight

import (
	"time"

	"quorate.dev/quorate/regions"
)

// Deprecated: Use [ProbeResult].
type Answer = ProbeResult

// Deprecated: Use [QueryDNSServer].
const AskAuthority = QueryDNSServer

// Deprecated: Use [QueryResolver].
const AskName = QueryResolver

// Deprecated: Use [QueryTCP].
const AskTCP = QueryTCP

// Deprecated: Use [PoolRequirements].
func Asked(objects []map[string]any, pool string, replicas int) (Pool, error) {
	return PoolRequirements(objects, pool, replicas)
}

// Deprecated: Use [PVCTemplate].
type Claim = PVCTemplate

// Deprecated: Use [CountFittingReplicas].
func Fits(nodes []regions.NodeHeadroom, p Pool) int64 { return CountFittingReplicas(nodes, p) }

// Deprecated: Use [RunChecks].
func Judge(s Settings, clusters []TargetCluster) []Finding { return RunChecks(s, clusters) }

// Deprecated: Use [RunNetworkChecks].
func JudgeNetwork(clusters []TargetCluster) []Finding { return RunNetworkChecks(clusters) }

// Deprecated: Use [NewProbeReport].
func Learned(cluster, pod string, queries []ProbeQuery, results []ProbeResult) *ProbeReport {
	return NewProbeReport(cluster, pod, queries, results)
}

// Deprecated: Use [NetworkPath].
type Path = NetworkPath

// Deprecated: Use [NetworkPaths].
func Paths(clusters []TargetCluster) []NetworkPath { return NetworkPaths(clusters) }

// Deprecated: Use [ProbeReport].
type Probe = ProbeReport

// Deprecated: Use [ProbeQuery].
type Question = ProbeQuery

// Deprecated: Use [ParseProbeResults].
func ReadAnswers(output string) []ProbeResult { return ParseProbeResults(output) }

// Deprecated: Use [ReplicaProbeCommand].
func ReplicaCommand(queries []ProbeQuery) []string { return ReplicaProbeCommand(queries) }

// Deprecated: Use [TargetCluster].
type Site = TargetCluster

// Deprecated: Use [ComputeResources].
type Sizes = ComputeResources

// Deprecated: Use [FormatRTT].
func Trip(d time.Duration) string { return FormatRTT(d) }

// Deprecated: Use [WorstLevel].
func Worst(found []Finding) Level { return WorstLevel(found) }
