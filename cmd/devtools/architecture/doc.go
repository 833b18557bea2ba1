// Package architecture contains only tests. They enforce the repository-wide rules of docs/architecture.md: the import direction, the
// purity of pure packages, which packages may use which libraries, and that only profiles name databases. Start with layers_test.go.
//
// Imports point in one direction:
//
//	cmd → planner/drill → planner/rollout → planner → dns, kustomize → regions → internal/profiles
//
// Adapters (such as regions/kube, kustomize/build and dns/serve) live below the pure package that they serve, and only the files listed
// in wiringFiles may construct them. Every new package needs a row in the layer table, or the tests fail.
package architecture
