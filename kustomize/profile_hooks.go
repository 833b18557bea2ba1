package kustomize

import "quorate.dev/quorate/internal/hooks"

// A profile's commands are implemented in internal/hooks, which documents these types in full. Other modules use them through the
// names in this file.
type (
	Hooks              = hooks.Hooks
	Setting            = hooks.Setting
	Audit              = hooks.Audit
	Client             = hooks.Client
	RemovalChecks      = hooks.RemovalChecks
	ClusterName        = hooks.ClusterName
	Gate               = hooks.Gate
	Handover           = hooks.Handover
	Ask                = hooks.Ask
	Hook               = hooks.Hook
	MemberTable        = hooks.MemberTable
	Members            = hooks.Members
	Address            = hooks.Address
	Recovery           = hooks.Recovery
	RecoveryAdvice     = hooks.RecoveryAdvice
	Replication        = hooks.Replication
	Placement          = hooks.Placement
	Voters             = hooks.Voters
	Shadowing          = hooks.Shadowing
	Space              = hooks.Space
	WayOut             = hooks.WayOut
	Stores             = hooks.Stores
	Table              = hooks.Table
	WhileFull          = hooks.WhileFull
	Upgrade            = hooks.Upgrade
	UpgradePath        = hooks.UpgradePath
	Finalization       = hooks.Finalization
	FinalizationByHand = hooks.FinalizationByHand
	Obstacle           = hooks.Obstacle
)

// The output formats of a table.
const (
	FormatCSV  = hooks.FormatCSV
	FormatJSON = hooks.FormatJSON
)
