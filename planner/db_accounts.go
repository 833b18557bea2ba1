package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/accounts"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

const accountsStepID, codeAccountRefused = "accounts", "account-refused"

func (ps *planState) hasAccounts() bool {
	return len(ps.Topology.Spec.Roles) > 0 && ps.Profile.Configuration.AccountRules() != nil
}

func (ps *planState) accountsEvidence() []evidence.Kind {
	hasSupplied := slices.ContainsFunc(ps.Topology.Spec.Roles, func(r regions.DeclaredRole) bool { return r.PasswordSecret != "" })
	return onlyIf(ps.hasAccounts() && (ps.stage.IsInstalled() || hasSupplied) && !ps.Offline, evidence.Accounts)
}

func accountsStep(why string, isProvisional bool) Step {
	return Step{
		ID: accountsStepID, Kind: KindHook, Summary: "Update the databases, roles and connection Secrets", Why: why,
		Payload: Payload{Hook: HookAccounts, Provisional: isProvisional},
	}
}

func planAccountsOfNewDatabase(ps *planState, b *planBuilder) {
	step := accountsStep("for "+ps.describeRoles()+"; the Secrets are the same in all clusters", true)
	step.Payload.KeepsExisting = ps.restoreSource != nil
	if ps.restoreSource == nil {
		checkAccountsOfNewDatabase(ps, b)
	} else {
		step.Why += "; restored roles get the passwords in these Secrets"
	}
	b.chainStep(step)
}

// reconcileAccounts follows the repairs, the certificates and the proxies, because it needs a leader, and its Secrets let clients start.
func reconcileAccounts(ps *planState, b *planBuilder) {
	if !ps.hasAccounts() {
		return
	}
	if ps.stage.IsInstalled() && b.plan.runsHook(HookCertificates) {
		addTrustStep(b, "last", "it has the CAs that the replicas now trust")
	}
	switch result := ps.Evidence[evidence.Accounts]; {
	case !ps.appliesDatabaseSettings, ps.IsRollback: // a rollback must not restore a password or an owner
	case !ps.stage.IsInstalled():
		planAccountsOfNewDatabase(ps, b)
	case result.Status == evidence.Failed && len(b.plan.Steps) > 0 && len(b.plan.Held) == 0:
		b.chainStep(accountsStep("they could not be compared yet, so the step only creates what is missing", true))
	case result.Status == evidence.Failed, result.Status == evidence.Forbidden && len(ps.QueriesSkippedIn) > 0:
		b.deferStepUntil(accountsStep("", false), "they could not be compared with the topology: "+texts.SafeLine(result.Cause),
			leaderQueryCondition)
	case result.Status == evidence.Forbidden && ps.Evidence.IsKnown(evidence.Configuration): // the role is meant to apply
		b.deferStepUntil(accountsStep("", false), texts.SafeLine(result.Cause),
			"you have the permissions that `quorate rbac --mode apply` prints for this topology")
	case result.Status == evidence.Forbidden:
		b.addNote("the databases, roles and connection Secrets were not compared with the topology: " + texts.SafeLine(result.Cause))
	default:
		planComparedAccounts(ps, b)
	}
}

// checkAccountsOfNewDatabase reports what would otherwise show only near the end of the installation.
func checkAccountsOfNewDatabase(ps *planState, b *planBuilder) {
	for _, problem := range ps.Accounts.Problems {
		b.addRefusal(Refusal{Code: codeAccountRefused, Message: texts.SafeLine(problem), Hint: "correct the Secret in every cluster"})
	}
	spec, rules := ps.Topology.Spec, ps.Profile.Configuration.AccountRules()
	roles, initial := lists.Map(spec.Roles, func(r regions.DeclaredRole) string { return r.Name }), regexp.MustCompile(rules.InitialRoles)
	databases := lists.Map(spec.Databases, func(d regions.DeclaredDatabase) string { return d.Name })
	for i, role := range spec.Roles {
		refuse := func(problem, hint string) {
			b.addRefusal(Refusal{Code: "invalid-memberof", Message: fmt.Sprintf("spec.roles[%d].memberOf %s", i, problem), Hint: hint})
		}
		isMissing := func(group string) bool { return !slices.Contains(roles, group) && !initial.MatchString(group) }
		if at := slices.IndexFunc(role.MemberOf, isMissing); at >= 0 {
			refuse("names "+texts.SafeValue(role.MemberOf[at])+", which a new database does not have",
				"correct the name, or declare that role in spec.roles. Or install without the membership, and add it after creating the "+
					"role with `quorate sql`")
		}
		if spec.IsMemberOfItself(role.Name) {
			refuse("makes "+texts.SafeValue(role.Name)+" a member of itself", "remove one membership of the cycle")
		}
		if !slices.Contains(append(databases, "", rules.DefaultDatabase), role.Database) {
			b.addNote(texts.SafeLine(fmt.Sprintf("warning: spec.roles[%d].database names %s, which is not in spec.databases. The role's "+
				"connection Secret will not work until that database exists", i, role.Database)))
		}
	}
}

// planComparedAccounts refuses only a plan that has nothing else to do, so that a problem with a role blocks no repair.
func planComparedAccounts(ps *planState, b *planBuilder) {
	found := ps.Accounts
	for _, note := range found.Notes {
		b.addNote(texts.SafeLine(note))
	}
	switch problems := texts.SafeLine(strings.Join(found.Problems, "; ")); {
	case problems != "" && len(b.plan.Steps) > 0:
		b.deferStepUntil(accountsStep("", false), problems, "that is corrected")
	case problems != "":
		b.addRefusal(Refusal{
			Code: codeAccountRefused, Message: problems, Hint: "correct spec.roles, spec.databases, the Secret or the image",
		})
	case !found.IsEmpty():
		b.chainStep(accountsStep(describeOutdatedSecrets(found), false))
	}
	for _, role := range lists.Map(found.LockedOut, texts.SafeValue) {
		b.deferStepUntil(Step{ID: "accounts/password/" + role, Summary: "Restore the password of role " + role},
			"the database accepts the password of no reachable Secret, and no majority of Secrets agrees",
			"all clusters are reachable, or you have run `quorate password rotate`")
	}
}

// reconcileRecoveredAccounts needs no leader, because a recovered database may not commit yet.
func reconcileRecoveredAccounts(ps *planState, b *planBuilder) {
	if ps.hasAccounts() {
		addTrustStep(b, "last", "the replicas may have a new CA")
		b.addNote("afterwards, `quorate apply` compares the roles' passwords with their connection Secrets")
	}
}

func (ps *planState) describeRoles() string {
	describe := func(r regions.DeclaredRole) string { return "role " + texts.SafeValue(r.Name) }
	return joinWithAnd(lists.Map(ps.Topology.Spec.Roles, describe))
}

func describeOutdatedSecrets(s accounts.Summary) string {
	if len(s.OutdatedIn) == 0 {
		return "nothing is dropped, and no server restarts"
	}
	return "writes the Secrets in " + strings.Join(s.OutdatedIn, ", ")
}

// updateClientTrust precedes every step that can give a replica a certificate from another CA.
func updateClientTrust(ps *planState, b *planBuilder) {
	if ps.hasAccounts() && (ps.Accounts.IsTrustOutdated || ps.Rotation == RotateFinish) {
		addTrustStep(b, "first", "clients must trust a CA before the replicas use it")
	}
}

func addTrustStep(b *planBuilder, id, why string) {
	b.chainStep(Step{
		ID: "accounts/trust/" + id, Kind: KindHook, Summary: "Update the CA bundle in the connection Secrets", Why: why,
		Payload: Payload{Hook: HookAccounts, Trust: true},
	})
}

func accountsSettingChanges(ps *planState, p Payload) []SettingChange {
	changes := ps.Accounts.Changes
	if (accounts.Rotation{Role: p.Role, Again: p.IsRequested}).Generates(ps.Accounts) {
		rotation := accounts.RotationChange(p.Role)
		changes = append(lists.Filter(changes, func(c dbconfig.Change) bool { return c.Name != rotation.Name }), rotation)
	}
	return lists.Map(changes, toSettingChange)
}

func isExistingAccount(c SettingChange) bool { return c.Step == accountsStepID && c.Before != "" }

// UnapprovedAccounts describes the first change to a database or role that the plan does not show, or returns "". The roles of a new
// database have no users yet.
func (p *Plan) UnapprovedAccounts(step Step, changes []dbconfig.Change) string {
	for _, c := range lists.Map(changes, toSettingChange) {
		isShown := slices.ContainsFunc(p.Settings, func(s SettingChange) bool { return s.Name == c.Name && s.After == c.After })
		if !isShown && (!step.Payload.Provisional || c.Before != "" && !p.Lifecycle().IsNew()) {
			return c.Name + " would become " + c.After + ", which the approved plan does not show"
		}
	}
	return ""
}

// PasswordRotation is the request of `quorate password rotate`. Role must be in spec.roles, and have no passwordSecret.
type PasswordRotation struct {
	Role string
	// Again generates a password although the previous rotation is unfinished.
	Again bool
}

// BuildPasswordRotation builds the plan that gives a role a new password, or finishes an interrupted rotation. It restarts nothing.
func BuildPasswordRotation(in Input, r PasswordRotation) *Plan {
	p := runPlanningPasses(newPlanState(in), r, []planningPass{r.addSteps})
	p.Summary.Added = 0 // only an apply adds replicas
	return p
}

func (r PasswordRotation) build(in Input) *Plan { return BuildPasswordRotation(in, r) }

func (PasswordRotation) evidence(ps *planState) []evidence.Kind { return ps.accountsEvidence() }

func (r PasswordRotation) addSteps(ps *planState, b *planBuilder) {
	role, result := texts.SafeValue(r.Role), ps.Evidence[evidence.Accounts]
	own := accounts.RotationChange(r.Role).Name
	others := lists.Filter(ps.Accounts.Changes, func(c dbconfig.Change) bool { return c.Name != own })
	switch {
	case !ps.stage.IsInstalled(), len(others) > 0, len(ps.Accounts.Problems) > 0:
		b.addRefusal(Refusal{
			Code: codeAccountRefused, Message: "the databases and roles of the topology are not applied yet",
			Hint: "run `quorate apply` first",
		})
		return
	case result.Status != evidence.Known && result.Status != evidence.NotQueried:
		b.addRefusal(Refusal{
			Code: codeAccountRefused, Message: "cannot read the role's password: " + texts.SafeLine(result.Cause),
			Hint: "see `quorate status`",
		})
		return
	}
	step := Step{
		ID: accountsStepID, Kind: KindHook, Summary: "Give role " + role + " a new password",
		Why:     "open connections stay, but new ones need the updated Secret",
		Payload: Payload{Hook: HookAccounts, Role: r.Role, IsRequested: r.Again},
	}
	if !accounts.Rotation(r).Generates(ps.Accounts) {
		step.Summary, step.Why = "Finish the password rotation of role "+role, describeOutdatedSecrets(ps.Accounts)
		b.addNote("the previous rotation has not reached every cluster, so this run generates no password. For a new one, add --again")
	}
	b.chainStep(step)
	for _, s := range ps.clusters {
		if s.unavailable == ReasonUnreachable && !s.beingRemoved {
			b.deferStep(Step{ID: s.name + "/accounts", Cluster: s.name, Summary: "Update the connection Secret in " + s.name},
				"cluster "+s.name+" is unreachable, so its applications cannot log in until you run `quorate apply`")
		}
	}
}
