// Package dboutput parses the output of database queries: health, leader, members, peer addresses, voters, quorum, disk usage and backups.
// Start with EvaluateHealth in health_check.go.
//
// The profile (package kustomize) defines each query and its output format, so nothing here depends on a specific database. The caller
// runs the commands.
package dboutput
