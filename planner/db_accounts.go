package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/accounts"
	"quorate.dev/quorate/internal/dbconfig"
	"quorate.dev/quorate/internal/evidence"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

const accountsStepID, codeAccountRefused = "accounts", "account-refused"

func (ps *planState) hasAccounts() bool {
	return len(ps.Topology.Spec.Roles) > 0 && ps.Profile.Configuration.AccountRules() != nil
}

func (ps *planState) accountsEvidence() []evidence.Kind {
	return onlyIf(ps.hasAccounts() && ps.stage.IsInstalled() && !ps.Offline, evidence.Accounts)
}

func accountsStep(why string, isProvisional bool) Step {
	return Step{
		ID: accountsStepID, Kind: KindHook, Summary: "Update the databases, roles and connection Secrets", Why: why,
		Payload: Payload{Hook: HookAccounts, Provisional: isProvisional},
	}
}

// reconcileAccounts follows the repairs, the certificates and the proxies, because it needs a leader, and its Secrets let clients start.
func reconcileAccounts(ps *planState, b *planBuilder) {
	if !ps.hasAccounts() {
		return
	}
	if ps.stage.IsInstalled() && b.plan.runsHook(HookCertificates) {
		addTrustStep(b, "last", "it has the CAs that the replicas now trust")
	}
	if !ps.appliesDatabaseSettings {
		return
	}
	switch result := ps.Evidence[evidence.Accounts]; {
	case !ps.stage.IsInstalled():
		b.chainStep(accountsStep("for "+ps.describeRoles()+"; the Secrets are the same in all clusters", true))
	case result.Status == evidence.Failed && len(b.plan.Steps) > 0 && len(b.plan.Held) == 0:
		b.chainStep(accountsStep("they could not be compared yet, so the step only creates what is missing", true))
	case result.Status == evidence.Failed, result.Status == evidence.Forbidden && len(ps.QueriesSkippedIn) > 0:
		b.deferStepUntil(accountsStep("", false), "they could not be compared with the topology: "+regions.SafeLine(result.Cause),
			"the leader can be queried")
	case result.Status == evidence.Forbidden:
		b.addNote("the databases, roles and connection Secrets were not compared with the topology: " + regions.SafeLine(result.Cause))
	default:
		if reportAccounts(ps, b); !ps.Accounts.IsEmpty() {
			b.chainStep(accountsStep(describeOutdatedSecrets(ps.Accounts), false))
		}
	}
}

// reconcileRecoveredAccounts gives a database that may be older than the Secrets their passwords.
func reconcileRecoveredAccounts(ps *planState, b *planBuilder) {
	if ps.hasAccounts() {
		addTrustStep(b, "last", "the replicas may have a new CA")
		b.addNote("afterwards, `quorate apply` compares the roles' passwords with their connection Secrets")
	}
}

func (ps *planState) describeRoles() string {
	return joinWithAnd(lists.Map(ps.Topology.Spec.Roles, func(r regions.DeclaredRole) string { return "role " + regions.SafeValue(r.Name) }))
}

func describeOutdatedSecrets(s accounts.Summary) string {
	if len(s.OutdatedIn) == 0 {
		return "nothing is dropped, and no server restarts"
	}
	return "writes the Secrets in " + strings.Join(s.OutdatedIn, ", ")
}

func reportAccounts(ps *planState, b *planBuilder) {
	for _, problem := range ps.Accounts.Problems {
		b.addRefusal(Refusal{
			Code: codeAccountRefused, Message: regions.SafeLine(problem),
			Hint: "correct spec.roles, spec.databases or the Secret. If an extension needs a new image, apply that first",
		})
	}
	for _, note := range ps.Accounts.Notes {
		b.addNote(regions.SafeLine(note))
	}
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
	if p.Role != "" && !slices.Contains(ps.Accounts.Rotating, p.Role) {
		rotation := accounts.RotationChange(p.Role)
		changes = append(lists.Filter(changes, func(c dbconfig.Change) bool { return c.Name != rotation.Name }), rotation)
	}
	return lists.Map(changes, toSettingChange)
}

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
type PasswordRotation struct{ Role string }

// BuildPasswordRotation builds the plan that gives a role a new password, or finishes an interrupted rotation. It restarts nothing.
func BuildPasswordRotation(in Input, r PasswordRotation) *Plan {
	p := runPlanningPasses(newPlanState(in), r, []planningPass{r.addSteps})
	p.Summary.Added = 0 // only an apply adds replicas
	return p
}

func (r PasswordRotation) build(in Input) *Plan { return BuildPasswordRotation(in, r) }

func (PasswordRotation) evidence(ps *planState) []evidence.Kind { return ps.accountsEvidence() }

func (r PasswordRotation) addSteps(ps *planState, b *planBuilder) {
	role, result := regions.SafeValue(r.Role), ps.Evidence[evidence.Accounts]
	own := accounts.RotationChange(r.Role).Name
	others := lists.Filter(ps.Accounts.Changes, func(c dbconfig.Change) bool { return c.Name != own })
	switch {
	case !ps.stage.IsInstalled(), len(others) > 0, len(ps.Accounts.Problems) > 0:
		b.addRefusal(Refusal{
			Code: codeAccountRefused, Message: "the databases and roles of the topology are not applied yet", Hint: "run `quorate apply` first",
		})
		return
	case result.Status != evidence.Known && result.Status != evidence.NotQueried:
		b.addRefusal(Refusal{
			Code: codeAccountRefused, Message: "cannot read the role's password: " + regions.SafeLine(result.Cause), Hint: "see `quorate status`",
		})
		return
	}
	step := Step{
		ID: accountsStepID, Kind: KindHook, Summary: "Give role " + role + " a new password",
		Why: "open connections stay, but new ones need the updated Secret", Payload: Payload{Hook: HookAccounts, Role: r.Role},
	}
	if slices.Contains(ps.Accounts.Rotating, r.Role) {
		step.Summary, step.Why = "Finish the password rotation of role "+role, describeOutdatedSecrets(ps.Accounts)
		b.addNote("some Secrets lack the role's current password, so this run generates no new one. For a new one, re-run the command")
	}
	b.chainStep(step)
	for _, s := range ps.clusters {
		if s.unavailable == ReasonUnreachable && !s.beingRemoved {
			b.deferStep(Step{ID: s.name + "/accounts", Cluster: s.name, Summary: "Update the connection Secret in " + s.name},
				"cluster "+s.name+" is unreachable, so its applications cannot log in until you run `quorate apply`")
		}
	}
}
