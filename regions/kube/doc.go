// Package kube is quorate's adapter for the Kubernetes API. It observes and watches clusters, diffs and applies objects with server-side
// apply, controls StatefulSet rollouts, runs commands in pods, and stores a deployment's Lease and state ConfigMap. It returns the plain
// types of package regions, so the planner and the engine never import client-go.
//
// Start with Cluster in cluster.go, which lists all capabilities, then read Open, Observe (observed_state.go), Compare
// (manifest_compare.go) and sts_apply.go.
//
// # Field managers
//
// ManagerQuorate applies all fields of an overlay except a StatefulSet's spec.replicas and spec.updateStrategy.rollingUpdate.partition.
// Only ManagerRollout owns those, so a run can change them without touching anything else (server-side apply, KEP-555). Unowned replicas
// default to 1, so ownership must be split in a specific order; see InstallStatefulSet.
//
// # Requests
//
// There is no client-side rate limit; API Priority and Fairness applies. Every request except a watch or an exec has a deadline.
// Idempotent writes such as server-side applies are retried, which client-go does not do. The first request to a cluster is sent alone,
// so that the others reuse its connection.
//
// # Errors
//
// Every error names the cluster and the operation. Use errors.As to detect Unreachable, Forbidden, Conflict, ObjectChangedError,
// LeaseHeldError, LeaseLost, FencedError, ProtectedKindError and NotManagedError.
package kube
