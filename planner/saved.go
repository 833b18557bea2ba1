package planner

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/lifecycle"
)

// SavedVersion is the format version of a saved plan: a plan document with two more fields, which readers of 1.0 ignore.
const SavedVersion = "1.1"

// SavedPlan is a plan to apply later, with the baseline from which drift is detected. It contains neither the values of Secrets nor digests
// of them.
type SavedPlan struct {
	*Plan
	Baseline Baseline `json:"basis"`
	// Checksum covers the document with this field left empty. It detects corruption and edits, but is not a signature.
	Checksum string `json:"checksum"`
	// predatesHooks is set if the plan was saved with an earlier version of the profile, which the current one only extends.
	predatesHooks bool
}

// Baseline has the inputs of a saved plan that must not change before it is applied.
type Baseline struct {
	Topology map[string]any `json:"topology"` // as read, with defaults, and without the values of Secrets
	Profile  string         `json:"profile"`  // a digest of the profile's definition
	Offline  bool           `json:"offline,omitempty"`
	// ForceManagers are the field managers whose values the plan overwrites.
	ForceManagers []string `json:"force_managers,omitempty"`
	// Reapply allows pod templates that were rolled back to be re-applied.
	Reapply bool `json:"again,omitempty"`
	// NewCA allows a new CA if only the database's volumes remain.
	NewCA bool `json:"new_ca,omitempty"`
	// ExpectNodes allows restarting replicas that no existing node could schedule.
	ExpectNodes bool `json:"expect_nodes,omitempty"`
	// KeepPVCNames allows retained PVCs to keep their names where they cannot be renamed.
	KeepPVCNames bool `json:"leave_claims,omitempty"`
	// NewVolumesOnly updates the volumeClaimTemplates without expanding any PVC.
	NewVolumesOnly bool `json:"new_disks,omitempty"`
	// RestartToExpand allows restarting replicas to expand their volumes.
	RestartToExpand bool `json:"restart_to_grow,omitempty"`
	// GitOpsSuspended is the user's confirmation that no GitOps controller reconciles the StatefulSets.
	GitOpsSuspended bool `json:"gitops_suspended,omitempty"`
	// SkipDataVolumeChecks allows data directories to move, or not to be on a PVC.
	SkipDataVolumeChecks bool `json:"skip_data_volume_checks,omitempty"`
	// AllowVotingChange allows spec.nonVotingPools to change for pools that are running.
	AllowVotingChange bool `json:"allow_voting_change,omitempty"`
	// AllowRemoval are the clusters from which the user allowed a removal. ReplanSaved ignores it, and uses Input.AllowRemoval.
	AllowRemoval []string `json:"allow_removal,omitempty"`
	// CleanUp and DropTombstones are the tombstoned clusters that the user named.
	CleanUp        []string `json:"clean_up,omitempty"`
	DropTombstones []string `json:"drop_tombstones,omitempty"`
	// Applied is the digest of the StatefulSets and the database configuration of the latest run (regions.RunRecord.StatefulSetsDigest). It
	// is set only if the plan could not compare the configuration.
	Applied string `json:"applied,omitempty"`
	// Installed has the omitted settings that keep the values of the running deployment.
	Installed regions.InstalledValues `json:"installed,omitempty"`
	// Rebuilt has the clusters that the user declared rebuilt, with the UIDs that the user was shown.
	Rebuilt map[string]string `json:"rebuilt,omitempty"`
	// DiscardVolume is the replica that the user asked to restart with an empty volume.
	DiscardVolume regions.ReplicaID `json:"lose_disk,omitzero"`
	DatabaseID    string            `json:"database_id,omitempty"` // empty if none was recorded
	Clusters      []ClusterBaseline `json:"clusters"`              // in rollout order
}

// ClusterBaseline is one cluster at the time of planning.
type ClusterBaseline struct {
	Name    string           `json:"name"`
	UID     string           `json:"uid,omitempty"`     // empty if the cluster was not contacted
	Emptied bool             `json:"emptied,omitempty"` // it once had replicas, but was empty at planning time
	Pools   []PoolBaseline   `json:"pools"`
	Objects []RenderedDigest `json:"objects"` // sorted
}

// PoolBaseline is a StatefulSet at the time of planning. UID is empty if it did not exist.
type PoolBaseline struct {
	Name     string `json:"name"`
	UID      string `json:"uid,omitempty"`
	Replicas int    `json:"replicas"` // live
	Want     int    `json:"want"`     // according to the topology
}

// RenderedDigest is the digest of one object in an overlay.
type RenderedDigest struct {
	Object regions.ObjectRef `json:"object"`
	Digest string            `json:"digest"`
}

// Save returns the plan together with its baseline.
func Save(p *Plan, in Input) *SavedPlan {
	plan := *p
	plan.FormatVersion, plan.Request, plan.Down, plan.Stage = SavedVersion, nil, nil, lifecycle.Unknown // the file has none of these
	saved := &SavedPlan{Plan: &plan, Baseline: newBaseline(in)}
	if saved.lacksConfiguration() {
		saved.Baseline.Applied = newPlanState(in).lastAppliedDigest("")
	}
	return saved
}

func newBaseline(in Input) Baseline {
	in = SeparateTombstonedClusters(in)
	b := Baseline{
		CleanUp: slices.Clone(in.CleanUp), DropTombstones: slices.Clone(in.DropTombstones),
		Topology: redactedTopology(cmp.Or(in.FileTopology, in.Topology)), Profile: in.Profile.Digest(), Offline: in.Offline,
		ForceManagers: slices.Clone(in.ForceManagers), Reapply: in.Reapply, NewCA: in.NewCA, ExpectNodes: in.ExpectNodes,
		Rebuilt: in.RebuiltClusterUIDs(), Installed: in.Topology.Installed,
		DiscardVolume: in.DiscardVolume, KeepPVCNames: in.KeepPVCNames, NewVolumesOnly: in.NewVolumesOnly,
		RestartToExpand: in.RestartToExpand,
		GitOpsSuspended: in.GitOpsSuspended, AllowRemoval: slices.Clone(in.AllowRemoval), SkipDataVolumeChecks: in.SkipDataVolumeChecks,
		DatabaseID: in.databaseID(), Clusters: []ClusterBaseline{}, AllowVotingChange: in.AllowVotingChange,
	}
	for _, s := range newPlanState(in).clusters {
		b.Clusters = append(b.Clusters, newClusterBaseline(s))
	}
	return b
}

func newClusterBaseline(s *targetCluster) ClusterBaseline {
	out := ClusterBaseline{Name: s.name, UID: s.state.UID, Emptied: s.emptied, Pools: []PoolBaseline{}, Objects: renderedDigests(s.desired)}
	for _, p := range s.pools {
		pool := PoolBaseline{Name: p.name, Replicas: p.liveReplicas(), Want: p.want}
		if p.live != nil {
			pool.UID = p.live.UID
		}
		out.Pools = append(out.Pools, pool)
	}
	return out
}

// renderedDigests returns the digests of objects, which cover quantities by value.
func renderedDigests(desired []map[string]any) []RenderedDigest {
	out := []RenderedDigest{}
	for _, object := range desired {
		object = withoutSecretValues(object)
		out = append(out, RenderedDigest{RefOf(object), digestOf(regions.QuantitiesForDigest(object))})
	}
	slices.SortFunc(out, func(a, b RenderedDigest) int { return a.Object.Compare(b.Object) })
	return out
}

func digestOf(v any) string {
	sum := sha256.Sum256([]byte(compactJSON(v)))
	return "sha256:" + hex.EncodeToString(sum[:])
}

// EncodeSaved encodes a saved plan as one indented JSON document. The output is deterministic.
func EncodeSaved(s *SavedPlan) ([]byte, error) {
	unsealed := *s
	unsealed.Checksum = ""
	data, err := encodeDocument(unsealed)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the saved plan of %s: %w", s.Deployment, err)
	}
	sum := sha256.Sum256(data)
	sealed := checksumField("sha256:" + hex.EncodeToString(sum[:]))
	at := bytes.LastIndex(data, checksumField("")) // the document's last field
	return slices.Concat(data[:at], sealed, data[at+len(checksumField("")):]), nil
}

func encodeDocument(v any) ([]byte, error) {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	err := enc.Encode(v)
	return buf.Bytes(), err
}

func checksumField(sum string) []byte { return []byte(`"checksum": "` + sum + `"`) }

// ErrNotSaved is the error for a document that is not a saved plan.
var ErrNotSaved = errors.New("not a plan file saved by `quorate plan -o`")

// DecodeSaved decodes the output of EncodeSaved. In addition to the checks of Decode, it rejects a plan that was printed instead of
// saved, and a modified document.
func DecodeSaved(data []byte) (*SavedPlan, error) {
	var s struct {
		FormatVersion string    `json:"format_version"`
		Deployment    *string   `json:"deployment"`
		Steps         []any     `json:"steps"`
		Basis         *Baseline `json:"basis"`
		Checksum      string    `json:"checksum"`
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	if err := dec.Decode(&s); err != nil {
		if _, shape := errors.AsType[*json.UnmarshalTypeError](err); shape {
			return nil, fmt.Errorf("%w: unexpected JSON structure", ErrNotSaved)
		}
		return nil, fmt.Errorf("%w: the file is not JSON, or is truncated", ErrNotSaved)
	}
	if s.Deployment == nil || s.FormatVersion == "" {
		return nil, fmt.Errorf("%w: the deployment or format version is missing", ErrNotSaved)
	}
	plan, err := Decode(data)
	switch {
	case err != nil:
		return nil, err
	case s.Basis == nil || s.Checksum == "":
		return nil, fmt.Errorf("%w: this is the output of `quorate plan --output json`, which omits the data needed to apply a plan",
			ErrNotSaved)
	}
	if err := verifyChecksum(data, s.Checksum); err != nil {
		return nil, err
	}
	redactSecrets(s.Basis.Topology) // plans saved up to commit 15f7125 contain the values
	return &SavedPlan{Plan: plan, Baseline: *s.Basis, Checksum: s.Checksum}, nil
}

func verifyChecksum(data []byte, want string) error {
	if !regexp.MustCompile(`^sha256:[0-9a-f]{64}$`).MatchString(want) {
		return fmt.Errorf("the plan file has an invalid checksum %q. Save a new plan with `quorate plan -o FILE`", want)
	}
	at := bytes.LastIndex(data, checksumField(want))
	if at < 0 {
		return errors.New("the plan file was reformatted by another program, so its checksum cannot be verified. Save a new plan with " +
			"`quorate plan -o FILE`")
	}
	sum := sha256.Sum256(slices.Concat(data[:at], checksumField(""), data[at+len(checksumField(want)):]))
	if got := "sha256:" + hex.EncodeToString(sum[:]); got != want {
		return errors.New("the plan file was modified after it was saved (checksum mismatch). Save a new plan with `quorate plan -o FILE`")
	}
	return nil
}
