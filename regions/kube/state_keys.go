package kube

import (
	"reflect"

	"quorate.dev/quorate/regions"
)

// stateKey describes one JSON document in the state ConfigMap.
type stateKey struct {
	name  string
	field any // pointer to the field that it is decoded into
	// These select what happens to an empty value. If neither is set, the stored key is left unchanged.
	alwaysWrite, deleteWhenEmpty bool
	// critical means that the data exists nowhere else, so corruption is an error. Any other corrupt key is treated as empty, and
	// listed in Damaged if a safety check depends on it.
	critical bool
}

// stateKeys lists all keys. A write preserves unknown ones.
func stateKeys(r *regions.StateConfigMap) []stateKey {
	return []stateKey{
		{name: "inventory.json", field: &r.Inventory, alwaysWrite: true, critical: true},
		{name: "clusters.json", field: &r.Clusters, alwaysWrite: true},
		{name: stateKeyDatabase, field: &r.Database, alwaysWrite: true, critical: true},
		{name: "upgrade.json", field: &r.Upgrade, deleteWhenEmpty: true},
		{name: "control.json", field: &r.Control, deleteWhenEmpty: true},
		{name: "epoch.json", field: &r.Epoch},
		{name: "evacuations.json", field: &r.Evacuations, deleteWhenEmpty: true},
		{name: "drills.json", field: &r.Drills},
		{name: "drill-notes.json", field: &r.DrillNotes},
		{name: "restore-drills.json", field: &r.RestoreDrills},
		{name: "backups.json", field: &r.Backups},
		{name: "trust.json", field: &r.Trust},
		{name: "rebuilt.json", field: &r.Rebuilt, deleteWhenEmpty: true},
		{name: "returning.json", field: &r.Returning, deleteWhenEmpty: true, critical: true},
		{name: "non-voting.json", field: &r.NonVoting, deleteWhenEmpty: true},
		{name: "leader-regions.json", field: &r.LeaderRegions, deleteWhenEmpty: true},
		{name: "schedules.json", field: &r.Schedules, deleteWhenEmpty: true},
		{name: "stale-config.json", field: &r.StaleConfig, deleteWhenEmpty: true},
		{name: "restart.json", field: &r.Restart, deleteWhenEmpty: true},
		{name: "changes.json", field: &r.Changes},
		{name: "moves.json", field: &r.MembershipChanges, deleteWhenEmpty: true, critical: true},
		{name: "left-claims.json", field: &r.RetainedInPlace, deleteWhenEmpty: true, critical: true},
		{name: "discarded-disks.json", field: &r.Discarded, deleteWhenEmpty: true},
		{name: "profile.json", field: &r.Profile, deleteWhenEmpty: true},
		{name: "scale-in.json", field: &r.ScaleIn, deleteWhenEmpty: true},
		{name: "retained-volumes.json", field: &r.Retained, deleteWhenEmpty: true, critical: true},
		{name: "removed-clusters.json", field: &r.Removed, deleteWhenEmpty: true},
		{name: "replica-ids.json", field: &r.ReplicaIDs},
		{name: "tombstones.json", field: &r.Tombstones, deleteWhenEmpty: true},
		{name: "load-balancers.json", field: &r.LoadBalancers, deleteWhenEmpty: true},
		{name: "restore.json", field: &r.Restore, deleteWhenEmpty: true, critical: true},
	}
}

// Keys that are referenced elsewhere. The run history and the owner are decoded by their readers. The topologies are in binaryData.
const (
	stateKeyDatabase   = "database.json"
	stateKeyOwner      = "owner.json"
	stateKeyRuns       = "runs.json"
	stateKeyTopologies = "topologies.json.gz"
)

func (k stateKey) isEmpty() bool {
	value := reflect.ValueOf(k.field).Elem()
	if z, ok := reflect.TypeAssert[interface{ IsZero() bool }](value); ok && value.Kind() != reflect.Pointer {
		return z.IsZero()
	}
	if kind := value.Kind(); kind == reflect.Map || kind == reflect.Slice {
		return value.Len() == 0
	}
	return value.IsZero()
}
