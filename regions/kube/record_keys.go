package kube

import (
	"reflect"

	"quorate.dev/quorate/regions"
)

// recordKey describes one JSON document in the state ConfigMap.
type recordKey struct {
	name string
	at   any // pointer to the field that it is decoded into
	// These select what happens to an empty value. If neither is set, the stored key is left unchanged.
	always, goes bool
	// only means that the data exists nowhere else, so corruption is an error. Any other corrupt key is treated as empty.
	only bool
}

// recordKeys lists all keys. Other versions of quorate preserve unknown keys but not unknown fields, so new data needs a new key.
func recordKeys(r *regions.Record) []recordKey {
	return []recordKey{
		{name: "inventory.json", at: &r.Inventory, always: true, only: true},
		{name: "clusters.json", at: &r.Clusters, always: true},
		{name: keyDatabase, at: &r.Database, always: true, only: true},
		{name: "upgrade.json", at: &r.Upgrade, goes: true},
		{name: "control.json", at: &r.Control, goes: true},
		{name: "epoch.json", at: &r.Epoch},
		{name: "evacuations.json", at: &r.Evacuations, goes: true},
		{name: "drills.json", at: &r.Drills},
		{name: "drill-notes.json", at: &r.DrillNotes},
		{name: "trust.json", at: &r.Trust},
		{name: "rebuilt.json", at: &r.Rebuilt, goes: true},
		{name: "returning.json", at: &r.Returning, goes: true, only: true},
		{name: "restart.json", at: &r.Restart, goes: true},
		{name: "changes.json", at: &r.Changes},
		{name: "moves.json", at: &r.Moves, goes: true, only: true},
		{name: "left-claims.json", at: &r.Left, goes: true, only: true},
		{name: "discarded-disks.json", at: &r.Discarded, goes: true},
		{name: "scale-in.json", at: &r.ScaleIn, goes: true},
		{name: "retained-volumes.json", at: &r.Retained, goes: true, only: true},
		{name: "removed-clusters.json", at: &r.Removed, goes: true},
	}
}

// Keys that are referenced elsewhere. The run history is decoded by its readers, and its topologies are in binaryData.
const (
	keyDatabase   = "database.json"
	keyRuns       = "runs.json"
	keyTopologies = "topologies.json.gz"
)

func (k recordKey) empty() bool {
	value := reflect.ValueOf(k.at).Elem()
	if z, ok := reflect.TypeAssert[interface{ IsZero() bool }](value); ok && value.Kind() != reflect.Pointer {
		return z.IsZero()
	}
	if kind := value.Kind(); kind == reflect.Map || kind == reflect.Slice {
		return value.Len() == 0
	}
	return value.IsZero()
}
