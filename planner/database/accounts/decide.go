package accounts

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/regions"
)

// Summary is what a plan shows. It has no password.
type Summary struct {
	Changes         []dbconfig.Change
	Problems, Notes []string
	// OutdatedIn are the clusters in which a connection Secret is missing or differs, apart from its CA bundle.
	OutdatedIn      []string
	IsTrustOutdated bool
	// Rotating are the roles whose password is in some clusters' Secrets, but is not yet the one that all of them offer.
	Rotating []string
	// LockedOut are the roles whose Secrets have no password that the database accepts, and none that a majority has.
	LockedOut []string
}

// IsEmpty reports whether the databases, roles and Secrets need no change, apart from the CA bundle.
func (s Summary) IsEmpty() bool { return len(s.Changes)+len(s.OutdatedIn) == 0 }

// passwordPlan is the decision for one role.
type passwordPlan struct {
	role regions.DeclaredRole
	// password is empty if it is unknown, or is yet to be generated.
	password string
	// source is set if the database gets a new password, and says from where.
	source string
	// keepsSecrets is set if a Secret has a password that cannot be confirmed.
	keepsSecrets bool
}

const generated = "generated"

// Decision has passwords, so only its Summary may be stored or printed.
type Decision struct {
	Summary

	o     *Observation
	plans []passwordPlan
}

// Rotation gives a role a new password, unless its previous rotation is unfinished and Again is not set. The zero value rotates none.
type Rotation struct {
	Role  string
	Again bool
}

// Generates reports whether the rotation needs a new password.
func (r Rotation) Generates(s Summary) bool {
	return r.Role != "" && (r.Again || !slices.Contains(s.Rotating, r.Role))
}

// Decide returns what brings the database and the Secrets in line with the topology, and with each other.
func (o *Observation) Decide(rotate Rotation) *Decision {
	d := &Decision{o: o, Summary: Summary{
		Changes: slices.Clone(o.report.Changes), Problems: slices.Clone(o.report.Problems), Notes: slices.Clone(o.report.Notes),
		IsTrustOutdated: o.IsTrustOutdated(),
	}}
	for _, role := range o.Topology.Spec.Roles {
		plan := d.choosePassword(role)
		if role.Name == rotate.Role && rotate.Generates(d.Summary) {
			plan = passwordPlan{role: role, source: generated}
		}
		if d.plans = append(d.plans, plan); plan.source != "" {
			d.Changes = append(d.Changes, o.passwordChange(role.Name, plan.source))
		}
		for _, w := range o.writesFor(plan, false) {
			d.OutdatedIn = append(d.OutdatedIn, w.cluster)
		}
	}
	d.OutdatedIn = lists.SortedUnique(d.OutdatedIn)
	return d
}

func (o *Observation) passwordChange(role, source string) dbconfig.Change {
	change := dbconfig.Change{Name: "role " + role + ": password", After: source}
	if verifier, exists := o.report.Verifiers[role]; exists {
		change.Before = map[bool]string{true: "none", false: "the current one"}[verifier == ""]
	}
	return change
}

// Describe formats a change as one line.
func Describe(c dbconfig.Change) string { return c.Name + ": " + c.After }

// RotationChange is the change that Decide reports for a rotation.
func RotationChange(role string) dbconfig.Change {
	return dbconfig.Change{Name: "role " + role + ": password", Before: "the current one", After: generated}
}

func (c copies) values(key string) (values []string) {
	for _, cluster := range slices.Sorted(maps.Keys(c)) {
		if value := c[cluster][key]; value != "" {
			values = append(values, value)
		}
	}
	return values
}

// majority returns the password in a majority of all clusters, including those that are unreachable, or "".
func (o *Observation) majority(c copies) string {
	values := c.values(KeyPassword)
	for _, value := range values {
		if 2*len(lists.Filter(values, func(other string) bool { return other == value })) > len(o.Topology.OrderedClusters()) {
			return value
		}
	}
	return ""
}

// choosePassword trusts the database first: a value that it accepts is the password, in however few Secrets it is.
func (d *Decision) choosePassword(role regions.DeclaredRole) passwordPlan {
	o, plan := d.o, passwordPlan{role: role}
	name, verifier := regions.ConnectionSecretName(o.Topology.Metadata.Name, role.Name), o.report.Verifiers[role.Name]
	offered := o.secrets[name].values(KeyPassword)
	for _, value := range lists.SortedUnique(slices.Concat(offered, o.secrets[name].values(KeyNextPassword),
		o.secrets[role.PasswordSecret].values(KeyPassword))) {
		if Accepts(verifier, value) {
			plan.password = value
		}
	}
	switch agreed := o.majority(o.secrets[name]); {
	case role.PasswordSecret != "":
		return d.chooseSupplied(plan)
	case plan.password != "":
		d.noteDisagreement(plan, name)
	case agreed != "":
		plan.password, plan.source = agreed, "from Secret "+name
	case verifier == "", o.isComplete() && len(offered) == 0 && isSetByQuorate(verifier):
		plan.source = generated
	case len(offered) > 0:
		plan.keepsSecrets, d.LockedOut = true, append(d.LockedOut, role.Name)
	default:
		d.Notes = append(d.Notes, fmt.Sprintf("role %s keeps its password, so Secret %s has none. Set passwordSecret, or run `quorate "+
			"password rotate`", role.Name, name))
	}
	return plan
}

func (o *Observation) isComplete() bool { return len(o.States) == len(o.Topology.OrderedClusters()) }

func (d *Decision) noteDisagreement(plan passwordPlan, name string) {
	secrets := d.o.secrets[name]
	isStaged := slices.Contains(secrets.values(KeyNextPassword), plan.password)
	if isStaged || slices.ContainsFunc(secrets.values(KeyPassword), func(value string) bool { return value != plan.password }) {
		d.Rotating = append(d.Rotating, plan.role.Name)
	}
	if agreed := d.o.majority(secrets); !isStaged && agreed != "" && agreed != plan.password {
		d.Notes = append(d.Notes, fmt.Sprintf("the database rejects the password in most copies of Secret %s, so they get that of a "+
			"minority. After a restore, this can be a password that you had replaced: if so, rotate it again", name))
	}
}

// UnusablePasswords describes the supplied passwords that a common driver could not use. It needs no database.
func (o *Observation) UnusablePasswords() []string {
	return lists.Difference(lists.Map(o.Topology.Spec.Roles, o.describeUnusable), []string{""})
}

func (o *Observation) describeUnusable(role regions.DeclaredRole) string {
	why := DescribeUnusablePassword(o.majority(o.secrets[role.PasswordSecret]))
	if why == "" {
		return ""
	}
	return "the password in Secret " + role.PasswordSecret + " " + why + ". Not every driver can log in with it, so change it"
}

func (d *Decision) chooseSupplied(plan passwordPlan) passwordPlan {
	name := plan.role.PasswordSecret
	problem := fmt.Sprintf("no majority of clusters has the same key %q in Secret %s, for role %s", KeyPassword, name, plan.role.Name)
	supplied, unusable := d.o.majority(d.o.secrets[name]), d.o.describeUnusable(plan.role)
	isInUse := Accepts(d.o.report.Verifiers[plan.role.Name], supplied)
	if unusable != "" && isInUse {
		d.Notes = append(d.Notes, "warning: "+unusable)
	}
	switch {
	case unusable != "" && !isInUse:
		d.Problems = append(d.Problems, unusable)
	case supplied == "" && plan.password == "":
		d.Problems = append(d.Problems, problem)
	case supplied == "":
		d.Notes = append(d.Notes, problem+", so the role keeps its password")
	case !isInUse:
		plan.password, plan.source = supplied, "from Secret "+name
	default:
		plan.password = supplied
	}
	return plan
}

// nextPasswordToKeep leaves the key in place while a cluster may lack the password, so that a re-run sees an unfinished rotation.
func (o *Observation) nextPasswordToKeep(plan passwordPlan, next string) string {
	switch {
	case plan.password == "": // the database may yet turn out to have it
		return next
	case !o.isComplete() && (plan.source == generated || next == plan.password):
		return plan.password
	}
	return ""
}

func (o *Observation) writesFor(plan passwordPlan, comparesTrust bool) (writes []write) {
	name := regions.ConnectionSecretName(o.Topology.Metadata.Name, plan.role.Name)
	for _, state := range o.States {
		have, password := o.ownKeys(o.secrets[name][state.Cluster]), plan.password
		if plan.keepsSecrets {
			password = have[KeyPassword]
		}
		want := o.secretData(plan.role, password, state)
		if next := o.nextPasswordToKeep(plan, have[KeyNextPassword]); next != "" {
			want[KeyNextPassword] = next
		}
		if !comparesTrust || want[KeyCA] == "" {
			if delete(want, KeyCA); have[KeyCA] != "" {
				want[KeyCA] = have[KeyCA]
			}
		}
		if plan.source == generated || !maps.Equal(have, want) {
			writes = append(writes, write{state.Cluster, name, want})
		}
	}
	return writes
}

// Apply stores a generated password in every Secret before the database has it, and offers it to clients only afterwards. So whenever the
// run stops, the password that the database accepts is in a Secret. random returns a new value with at least 128 bits of entropy.
func (d *Decision) Apply(ctx context.Context, s Store, random func() string) error {
	request, o := d.o.request(), d.o
	request.Apply, request.Verifiers = true, map[string]string{}
	var staged, final []write
	for _, plan := range d.plans {
		if plan.source == generated {
			staged = append(staged, d.stage(&plan, random())...)
		}
		if plan.source != "" {
			request.Verifiers[plan.role.Name] = newVerifier(plan.password, random())
		}
		final = append(final, o.writesFor(plan, true)...)
	}
	if err := send(ctx, s, staged); err != nil {
		return err
	}
	if err := s.ApplyAccounts(ctx, request); err != nil {
		return fmt.Errorf("cannot update the databases and roles: %w", err)
	}
	return send(ctx, s, final)
}

func (d *Decision) stage(plan *passwordPlan, password string) (writes []write) {
	name := regions.ConnectionSecretName(d.o.Topology.Metadata.Name, plan.role.Name)
	for _, state := range d.o.States {
		data := d.o.ownKeys(d.o.secrets[name][state.Cluster])
		data[KeyNextPassword] = password
		writes = append(writes, write{state.Cluster, name, data})
	}
	plan.password = password
	return writes
}
