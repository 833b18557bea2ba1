package profiles

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
)

// The values of HealthTable.RunOn. Client.RunOn and WriteLossAudit.RunOn accept only RunOnLeader.
const (
	RunOnOneReplicaPerCluster = "oneReplicaPerCluster"
	RunOnEveryReplica         = "everyReplica"
	RunOnLeader               = "leader"
)

// ReplicaCount is a number relative to the number of replicas in all clusters: "replicas", "replicas-1" or "replicas+1".
type ReplicaCount string

var replicaCountPattern = regexp.MustCompile(`^replicas(?: ?([-+]) ?([0-9]{1,4}))?$`)

// Of returns the count for a number of replicas.
func (c ReplicaCount) Of(replicas int) int {
	match := replicaCountPattern.FindStringSubmatch(string(c))
	if match == nil {
		return -1 // no column or row count is negative
	}
	offset, _ := strconv.Atoi(match[1] + match[2]) // 0 if there is none
	return replicas + offset
}

func (c ReplicaCount) validate(fieldPath string) []error {
	if !replicaCountPattern.MatchString(string(c)) {
		return []error{fmt.Errorf(`%s: %q is not a count such as "replicas" or "replicas-1"`, fieldPath, string(c))}
	}
	return nil
}

// RunsOnEveryReplica reports whether every replica is queried, instead of one per cluster.
func (t HealthTable) RunsOnEveryReplica() bool { return t.RunOn == RunOnEveryReplica }

// RunsOnLeader reports whether only the replicas that report that they are the leader are queried.
func (t HealthTable) RunsOnLeader() bool { return t.RunOn == RunOnLeader }

// ListsPeers reports whether the table is a member list that any replica can print.
func (t HealthTable) ListsPeers() bool { return t.ListsEveryReplica() && !t.RunsOnLeader() }

// ListsEveryReplica reports whether each output is a member list, with a row for every replica.
func (t HealthTable) ListsEveryReplica() bool { return t.KeyValue != "" && !t.Partial }

// Shape returns the fields that describe the output.
func (t HealthTable) Shape() OutputShape { return OutputShape{t.Format, t.Rows, t.RowOptions} }

// ruleColumns returns the columns that the rules read.
func (t HealthTable) ruleColumns() []string {
	return slices.Concat(t.MustBeTrue, t.MustBeZero, t.MustBeEmpty, t.MustAgree, t.SameEverywhere, slices.Sorted(maps.Keys(t.MustBeOneOf)),
		slices.Sorted(maps.Keys(t.MustBeAtMost)),
		slices.Sorted(maps.Keys(t.MustEqual)), t.ExactlyOne.Columns())
}

func (t HealthTable) hasRules() bool { return len(t.ruleColumns()) > 0 || t.Exact || t.RowCount != "" }

// validateRows checks the fields that parse the output and match rows to replicas.
func (t HealthTable) validateRows(fieldPath string, port int) []error {
	if t.Format == "" && !t.hasRules() && t.Key == "" && t.Rows == "" && t.Pattern == "" && len(t.Where) == 0 {
		return nil // the command only has to succeed
	}
	errs := t.Shape().validate(fieldPath, port, t.RunsOnEveryReplica())
	if !t.hasRules() {
		errs = append(errs, errors.New(fieldPath+": a table with a format needs at least one rule (exact, mustBeTrue, mustBeZero, "+
			"mustBeEmpty, mustBeOneOf, mustBeAtMost, mustEqual, mustAgree, sameEverywhere, exactlyOne, rowCount)"))
	}
	return append(errs, t.validateKey(fieldPath)...)
}

func (t HealthTable) validateKey(fieldPath string) []error {
	switch {
	case t.KeyValue != "" && t.Key == "":
		return []error{errors.New(fieldPath + `.keyValue: requires "key", the column to compare it with`)}
	case t.Partial && t.KeyValue == "":
		return []error{errors.New(fieldPath + `.partial: requires "key" and "keyValue"`)}
	case (t.Exact || len(t.SameEverywhere) > 0 || t.QuotaAlarm != nil) && !t.ListsEveryReplica():
		return []error{errors.New(fieldPath + `: "exact", "sameEverywhere" and "quotaAlarm" require a member list: set "key" and ` +
			`"keyValue", and not "partial"`)}
	case t.EmptyPattern != "" && t.ListsEveryReplica():
		return []error{errors.New(fieldPath + `.emptyPattern: a member list cannot be empty; set "partial" if replicas may have no row`)}
	}
	return nil
}

func (t HealthTable) validateRules(fieldPath string, port int) []error {
	errs := t.ExactlyOne.validate(fieldPath+".exactlyOne", port, t.RunsOnEveryReplica())
	for _, column := range slices.Sorted(maps.Keys(t.MustBeOneOf)) {
		if len(t.MustBeOneOf[column]) == 0 {
			errs = append(errs, fmt.Errorf("%s.mustBeOneOf.%s: the list of values is empty", fieldPath, column))
		}
	}
	for _, column := range slices.Sorted(maps.Keys(t.MustBeAtMost)) {
		if limit := t.MustBeAtMost[column]; math.IsNaN(limit) || math.IsInf(limit, 0) {
			errs = append(errs, fmt.Errorf("%s.mustBeAtMost.%s: the limit must be a finite number", fieldPath, column))
		}
	}
	for _, column := range slices.Sorted(maps.Keys(t.MustEqual)) {
		errs = append(errs, t.MustEqual[column].validate(fieldPath+".mustEqual."+column)...)
	}
	if t.RowCount != "" {
		errs = append(errs, t.RowCount.validate(fieldPath+".rowCount")...)
	}
	if t.EmptyPattern != "" {
		errs = append(errs, validateRegexp(fieldPath+".emptyPattern", t.EmptyPattern)...)
	}
	return errs
}
