// Package diagnosis is the protocol of a profile's hooks.diagnosis: what each running replica reports about its volume, its warnings, and
// whether the database accepts writes (docs/reference/profiles.md). A plan depends only on Finding.Blocks, and a switchover also on
// Reports.Writable. The package is pure.
package diagnosis

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// Finding is a problem of one replica.
type Finding struct {
	Replica regions.ReplicaID `json:"replica"`
	// Code is stable, and becomes the value of a metric's label.
	Code    string `json:"code"`
	Message string `json:"message"`
	// Next is what the operator can do.
	Next string `json:"next"`
	// Blocks is true if a change of the leader could lose a replication slot, so that planned disruptions wait.
	Blocks bool `json:"blocks,omitempty"`
	// LosesCommits is true if a failover could lose acknowledged commits, so that the survival goal is not met. No plan depends on it.
	LosesCommits bool `json:"loses_commits,omitempty"`
}

// Summary names the replica, its problem and the code.
func (f Finding) Summary() string { return f.Replica.String() + ": " + f.Message + " [" + f.Code + "]" }

func (f Finding) String() string { return strings.TrimSuffix(f.Summary()+"; "+f.Next, "; ") }

// Usage describes the data volume.
type Usage struct {
	UsedBytes     int64 `json:"used_bytes"`
	CapacityBytes int64 `json:"capacity_bytes"`
}

// Follower is a replica to which the leader streams its log.
type Follower struct {
	Replica regions.ReplicaID `json:"replica"`
	// Acknowledges is true if commits wait for it.
	Acknowledges bool `json:"acknowledges"`
	// DelaySeconds is how long its last confirmation took. It is nil if nothing has been written lately.
	DelaySeconds *float64 `json:"delay_seconds,omitempty"`
}

// Report is the output of the command in one replica. Every part is optional.
type Report struct {
	Replica       regions.ReplicaID `json:"-"`
	FormatVersion string            `json:"format_version"`
	// Writable is set only by a replica that knows whether the database as a whole accepts writes. Cause says why it does not.
	Writable *bool     `json:"writable"`
	Cause    *Finding  `json:"cause"`
	Volume   *Usage    `json:"volume"`
	Findings []Finding `json:"findings"`
	// Followers are reported by the leader.
	Followers []Follower `json:"followers"`
}

// maxFindings limits the series that one replica can add to the metrics.
const maxFindings = 16

var codePattern = regexp.MustCompile(`^[a-z][a-z0-9-]{0,39}$`)

// ParseReport takes empty output for a report without content.
func ParseReport(id regions.ReplicaID, stdout string) (Report, error) {
	r := Report{Replica: id}
	if strings.TrimSpace(stdout) == "" {
		return r, nil
	}
	if err := json.Unmarshal([]byte(stdout), &r); err != nil {
		return r, fmt.Errorf("the output of hooks.diagnosis is invalid: %w", err)
	}
	switch {
	case !strings.HasPrefix(r.FormatVersion, "1."):
		return r, errors.New("the output of hooks.diagnosis must have a format_version of 1.x")
	case len(r.Findings) > maxFindings:
		return r, fmt.Errorf("the output of hooks.diagnosis has more than %d findings", maxFindings)
	case (r.Writable != nil && !*r.Writable) != (r.Cause != nil):
		return r, errors.New(`the output of hooks.diagnosis must have a "cause" exactly if "writable" is false`)
	}
	return r, r.sanitise()
}

func (r *Report) sanitise() error {
	all := []*Finding{r.Cause}
	for i := range r.Findings {
		all = append(all, &r.Findings[i])
	}
	for _, f := range lists.Difference(all, []*Finding{nil}) {
		if !codePattern.MatchString(f.Code) {
			return fmt.Errorf("a code in the output of hooks.diagnosis does not match %s", codePattern)
		}
		f.Replica, f.Message, f.Next = r.Replica, texts.SafeLine(f.Message), texts.SafeLine(f.Next)
	}
	return nil
}

// Reports has one report for each replica that responded.
type Reports []Report

// Writable returns nil if no replica knows whether the database accepts writes, and otherwise also the cause if it does not. The replicas
// respond at different times, so one that has seen it accept writes decides.
func (rs Reports) Writable() (writable *bool, cause *Finding) {
	for _, r := range rs {
		switch {
		case r.Writable == nil:
		case *r.Writable:
			return r.Writable, nil
		case cause == nil, slices.Contains(r.Findings, *r.Cause): // a replica's own problem says more
			writable, cause = r.Writable, r.Cause
		}
	}
	return writable, cause
}

// Findings returns the findings of all replicas, with each replica's code once.
func (rs Reports) Findings() (out []Finding) {
	for _, f := range lists.FlatMap(rs, func(r Report) []Finding { return r.Findings }) {
		if !slices.ContainsFunc(out, func(o Finding) bool { return o.Replica == f.Replica && o.Code == f.Code }) {
			out = append(out, f)
		}
	}
	return out
}

// Followers returns those that the leader of a writable database reports, if they are replicas of the topology.
func (rs Reports) Followers(t *regions.Topology) []Follower {
	at := slices.IndexFunc(rs, func(r Report) bool { return r.Writable != nil && *r.Writable })
	if at < 0 {
		return nil
	}
	return lists.FlatMap(t.Replicas(), func(r regions.Replica) []Follower {
		found := lists.Filter(rs[at].Followers, func(f Follower) bool { return f.Replica == r.ID })
		return found[:min(len(found), 1)]
	})
}

// CodeFailed is the code of a ready member whose diagnosis failed or timed out. quorate adds that finding itself.
const CodeFailed = "diagnosis-failed"

// FailedReport stands in for the report of such a member.
func FailedReport(id regions.ReplicaID, reason string) Report {
	return Report{Replica: id, Findings: []Finding{{
		Replica: id, Code: CodeFailed, Message: "its diagnosis failed: " + texts.SafeLine(reason),
		Next: "check its volume and its node, and see `quorate logs " + id.String() + "`",
	}}}
}

// IsFailure reports whether the finding is that of a FailedReport.
func (f Finding) IsFailure() bool { return f.Code == CodeFailed }

// TakesPartInCommits reports whether a replica is a leader that accepts writes, or follows one. That is unknown if no replica knows
// whether the database accepts writes, or if this one has not reported.
func (rs Reports) TakesPartInCommits(id regions.ReplicaID) (takesPart, isKnown bool) {
	for _, r := range rs {
		isKnown = isKnown || r.Replica == id && r.FormatVersion != ""
		if r.Writable != nil && *r.Writable &&
			(r.Replica == id || slices.ContainsFunc(r.Followers, func(f Follower) bool { return f.Replica == id })) {
			return true, true
		}
	}
	writable, _ := rs.Writable()
	return false, isKnown && writable != nil
}

// CodeRestartPending is the code of a replica whose container must start again to get a fix.
const CodeRestartPending = "restart-pending"
