// Package dbconfig is the protocol between quorate and a profile's configuration commands: the desired configuration that they receive,
// and the reports that they print (docs/reference/profiles.md). The package is pure.
package dbconfig

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// FormatVersion is the version of Desired. Minor versions only add keys, and are named only if one of those is set.
const FormatVersion = "1.0"

// Desired is the value of {configuration}.
type Desired struct {
	FormatVersion        string            `json:"format_version"`
	Parameters           map[string]string `json:"parameters"`
	ClientAuthentication []string          `json:"clientAuthentication"`
	// Replicas is the number of members in all clusters.
	Replicas int `json:"replicas"`
	// StorageBytes is the size of the smallest data volume of a member, or 0 with spec.base.
	StorageBytes int64 `json:"storageBytes"`
	// MemoryLimitBytes is the smallest memory limit in spec.resources and the clusters' overrides, or 0 if there is none.
	MemoryLimitBytes int64            `json:"memoryLimitBytes"`
	Archive          *regions.Archive `json:"archive,omitempty"`
	// ProfileRevision is spec.profileRevision, if it is set. The built-in scripts ignore it.
	ProfileRevision int `json:"profileRevision,omitempty"`
	// FailoverTimeoutSeconds is spec.failoverTimeout or its default, if the profile supports it.
	FailoverTimeoutSeconds int `json:"failoverTimeoutSeconds,omitempty"`
	// SynchronousStandbys is spec.synchronousStandbys, if it is set.
	SynchronousStandbys int `json:"synchronousStandbys,omitempty"`
	// ReadReplicas are the names of the read replicas, as POD.CLUSTER, sorted.
	ReadReplicas []string `json:"readReplicas,omitempty"`
	// LogicalReplication is true if spec.logicalReplication is enabled.
	LogicalReplication bool `json:"logicalReplication,omitempty"`
}

// placeholderStart matches a brace that can only be inside a JSON string, where it might be taken for a placeholder.
var placeholderStart = regexp.MustCompile(`\{([A-Za-z])`)

// WithDesired returns a hook in which {configuration} is replaced by the topology's configuration.
func WithDesired(hook profiles.Hook, t *regions.Topology) profiles.Hook {
	return WithJSON(hook, profiles.PlaceholderConfiguration, DesiredOf(t))
}

// WithJSON returns a hook in which a placeholder is replaced by a value that consists of strings, numbers and times.
func WithJSON(hook profiles.Hook, placeholder string, value any) profiles.Hook {
	text, _ := json.Marshal(value) // such a value always encodes
	return hook.WithPlaceholders(placeholder, placeholderStart.ReplaceAllString(string(text), `\u007b$1`))
}

// DesiredOf returns a topology's configuration.
func DesiredOf(t *regions.Topology) Desired {
	t = regions.WithoutRemovedClusters(t)
	d := Desired{
		FormatVersion: FormatVersion, Parameters: t.Spec.Parameters, Replicas: len(t.MemberReplicas()), Archive: t.Spec.Archive,
		ClientAuthentication: append([]string{}, t.Spec.ClientAuthentication...), ProfileRevision: t.Spec.ProfileRevision,
		FailoverTimeoutSeconds: int(t.FailoverTimeout() / time.Second), SynchronousStandbys: t.Spec.SynchronousStandbys,
	}
	if d.ProfileRevision != 0 || d.Archive != nil && d.Archive.Processes != 0 {
		d.FormatVersion = "1.1"
	}
	if d.FailoverTimeoutSeconds != 0 || d.SynchronousStandbys != 0 {
		d.FormatVersion = "1.2"
	}
	if d.ReadReplicas = readReplicaNames(t); len(d.ReadReplicas) > 0 {
		d.FormatVersion = "1.3"
	}
	if d.LogicalReplication = t.UsesLogicalReplication(); d.LogicalReplication {
		d.FormatVersion = "1.4"
	}
	if d.Parameters == nil {
		d.Parameters = map[string]string{}
	}
	for i, c := range lists.Filter(t.OrderedClusters(), func(c regions.Cluster) bool { return !c.HasOnlyReadReplicas() }) {
		if size := regions.QuantityBytes(t.StorageOf(c).Size); i == 0 || size < d.StorageBytes {
			d.StorageBytes = size
		}
		_, limits := t.ResourcesOf(c).WithDefaults()
		if limit := regions.QuantityBytes(limits["memory"]); limit > 0 {
			d.MemoryLimitBytes = min(limit, cmp.Or(d.MemoryLimitBytes, limit))
		}
	}
	return d
}

func readReplicaNames(t *regions.Topology) []string {
	readers := lists.Filter(t.Replicas(), func(r regions.Replica) bool { return t.IsReadPool(r.ID.Pool) })
	return lists.SortedUnique(lists.Map(readers, func(r regions.Replica) string { return regions.MemberName(r.ID) }))
}

// Report is the output of configuration.compare in one replica.
type Report struct {
	Replica regions.ReplicaID `json:"-"`
	// IsReadReplica is set for a read replica, whose report has only Loaded and Restarts.
	IsReadReplica bool `json:"-"`
	// Changes are the differences between the stored and the desired configuration.
	Changes []Change `json:"changes"`
	// Problems say why the desired configuration is invalid.
	Problems []string `json:"problems"`
	// Warnings are optional, and say what is doubtful in it.
	Warnings []string `json:"warnings,omitempty"`
	// Deferred is optional. It says why a part of the desired configuration has to wait, which then is not among the Changes.
	Deferred string `json:"deferred,omitempty"`
	// Ineffective is optional. It names the parameters that are stored and loaded, but with which the server does not run.
	Ineffective []string `json:"ineffective,omitempty"`
	// Loaded is false while the replica's server runs, but has not read the stored configuration yet.
	Loaded bool `json:"loaded"`
	// Restarts are those that the replica needs in order to run with the desired configuration.
	Restarts []Restart `json:"restarts"`
	// PodRestart is optional, and says why the replica's container must start again. An apply restarts such a member.
	PodRestart string `json:"podRestart,omitempty"`
}

// Change is one setting that differs. An empty value means that it is not set.
type Change struct {
	Name   string `json:"name"`
	Before string `json:"before"`
	After  string `json:"after"`
	// Restart is true if the change takes effect only after a restart.
	Restart bool `json:"restart"`
}

// RetentionSetting is the name under which a report shows spec.archive.retentionDays.
const RetentionSetting = "archive.retentionDays"

// LowersRetention reports whether backups expire earlier after the change.
func (c Change) LowersRetention() bool {
	before, beforeErr := strconv.Atoi(c.Before)
	after, afterErr := strconv.Atoi(c.After)
	return c.Name == RetentionSetting && beforeErr == nil && afterErr == nil && after < before
}

// ChangesRepository reports whether the change is to spec.archive.repository or spec.archive.secret.
func (c Change) ChangesRepository() bool {
	return strings.HasPrefix(c.Name, "archive.") && c.Name != RetentionSetting && c.Name != "archive.processes"
}

// Restart is a restart of one replica's server.
type Restart struct {
	Replica regions.ReplicaID `json:"-"`
	// Order sorts the restarts of all replicas. It is from 1 to maxOrder.
	Order int `json:"order"`
	// Parameters are the reason.
	Parameters []string `json:"parameters"`
}

const maxOrder = 9

// ParseReport fails if a key is missing, so that other output cannot pass for "nothing to do".
func ParseReport(id regions.ReplicaID, stdout string) (Report, error) {
	var keys map[string]json.RawMessage
	r := Report{Replica: id}
	if err := cmp.Or(json.Unmarshal([]byte(stdout), &keys), json.Unmarshal([]byte(stdout), &r)); err != nil {
		return r, fmt.Errorf("the output of configuration.compare is invalid: %w", err)
	}
	for _, key := range []string{"changes", "problems", "loaded", "restarts"} {
		if keys[key] == nil {
			return r, fmt.Errorf("the output of configuration.compare has no key %q", key)
		}
	}
	for i, restart := range r.Restarts {
		if r.Restarts[i].Replica = id; restart.Order < 1 || restart.Order > maxOrder || i > 0 && restart.Order <= r.Restarts[i-1].Order {
			return r, errors.New("the restarts in the output of configuration.compare must have ascending orders from 1 to 9")
		}
	}
	return r, nil
}

// Reports has one report for each replica that responded, in rollout order.
type Reports []Report

// Replicas returns the members that responded.
func (rs Reports) Replicas() []regions.ReplicaID {
	members := lists.Filter(rs, func(r Report) bool { return !r.IsReadReplica })
	return lists.Map(members, func(r Report) regions.ReplicaID { return r.Replica })
}

// Overruling drops the changes and problems that some replicas report, unless no other has responded. Their scripts are outdated, so they
// compute another configuration.
func (rs Reports) Overruling(outdated []regions.ReplicaID) Reports {
	if len(lists.Difference(rs.Replicas(), outdated)) == 0 {
		return rs
	}
	return lists.Map(rs, func(r Report) Report {
		if slices.Contains(outdated, r.Replica) {
			r.Changes, r.Problems, r.Warnings, r.Deferred = nil, nil, nil, ""
		}
		return r
	})
}

// Changes returns the settings that any replica reports as different, sorted by name.
func (rs Reports) Changes() []Change {
	var out []Change
	for _, c := range lists.FlatMap(rs, func(r Report) []Change { return r.Changes }) {
		if at := slices.IndexFunc(out, func(o Change) bool { return o.Name == c.Name }); at >= 0 {
			out[at].Restart = out[at].Restart || c.Restart
		} else {
			out = append(out, c)
		}
	}
	slices.SortFunc(out, func(a, b Change) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// Problems returns the distinct problems.
func (rs Reports) Problems() []string {
	return lists.SortedUnique(lists.FlatMap(rs, func(r Report) []string { return r.Problems }))
}

// Deferred returns the first reason for which a part of the configuration has to wait, or "".
func (rs Reports) Deferred() string {
	return texts.SafeLine(cmp.Or(lists.Map(rs, func(r Report) string { return r.Deferred })...))
}

// Warnings returns the distinct warnings, with one for each ineffective parameter.
func (rs Reports) Warnings() []string {
	return lists.SortedUnique(lists.FlatMap(rs, func(r Report) []string {
		return append(lists.Map(r.Ineffective, rs.DescribeIneffective), r.Warnings...)
	}))
}

// DescribeIneffective returns "" unless a server does not run with the stored value of the parameter.
func (rs Reports) DescribeIneffective(name string) string {
	where := lists.Filter(rs, func(r Report) bool { return slices.Contains(r.Ineffective, name) })
	if len(where) == 0 {
		return ""
	}
	return fmt.Sprintf("the value of %s has no effect in %s. Write it as the database prints it, or remove it", name,
		strings.Join(lists.Map(where, func(r Report) string { return r.Replica.String() }), ", "))
}

// Loading returns the replicas that have not read the desired configuration.
func (rs Reports) Loading() []regions.ReplicaID {
	behind := lists.Filter(rs, func(r Report) bool { return !r.Loaded || len(r.Changes) > 0 })
	return lists.Map(behind, func(r Report) regions.ReplicaID { return r.Replica })
}

// Restarts returns the restarts of all replicas in the order in which they must happen.
func (rs Reports) Restarts() []Restart {
	out := lists.FlatMap(rs, func(r Report) []Restart { return r.Restarts })
	slices.SortStableFunc(out, func(a, b Restart) int { return a.Order - b.Order })
	return out
}
