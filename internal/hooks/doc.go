// Package hooks defines the commands that a profile runs in the database's pods: health checks, membership changes, leadership
// transfer, upgrades and queries. It validates their definitions, builds their argument vectors and extracts single values from
// their output.
//
// Start with Hook in hook.go, which is one command, and Hooks in hooks.go, which lists the commands by purpose. Decode, in
// definition.go, is the only decoder of profile.yaml. command.go encodes HTTP requests and sidecar commands as argument vectors.
//
// The package is pure: it runs no command. Package planner/database/dboutput parses tabular output, and package kustomize re-exports the
// types for other modules.
package hooks
