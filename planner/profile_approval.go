package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// A profile from a directory may be unreviewed, so its commands only run in clusters that record its digest (docs/decisions/security.md).

const codeProfileNotApproved = "profile-not-approved"

// BuildProfileApproval builds the plan that only records the digest of a directory profile, so that later plans can run its queries.
func BuildProfileApproval(in Input) *Plan {
	ps := newPlanState(in)
	ps.approvesProfile = true
	plan := runPlanningPasses(ps, profileApprovalRequest{}, []planningPass{refuseApprovalBeforeInstallation})
	for i := range plan.Steps {
		plan.Steps[i].Payload.IsRequested = true
	}
	return plan
}

func refuseApprovalBeforeInstallation(ps *planState, b *planBuilder) {
	if len(ps.clusterStates) > 0 && (!ps.stage.IsInstalled() || !slices.ContainsFunc(ps.clusterStates, hasStateConfigMap)) {
		b.addRefusal(Refusal{
			Code: "not-installed", Message: "cannot record the approval, because quorate has not installed or adopted this database yet",
			Hint: "run `quorate apply`, which also approves the profile",
		})
	}
}

func hasStateConfigMap(s regions.ClusterState) bool { return s.Stored.Exists }

// planProfileApproval describes a directory profile, and adds the steps that record its digest in the clusters that lack it.
func planProfileApproval(ps *planState, b *planBuilder) {
	profile, p := ps.Topology.ProfileSource, b.plan
	runsNoCommands := p.Destroys || p.Discards || ps.ChangesTombstones() || isRequest[ownerRequest](p)
	if profile == nil || runsNoCommands || !ps.approvesProfile && p.Empty() {
		return
	}
	pending := lists.Filter(ps.clusters, func(s *targetCluster) bool {
		return !s.isUnavailable() && !s.state.Stored.Profile.Approves(profile)
	})
	addProfileApprovalSteps(b, pending)
	if !p.Empty() {
		p.Profile = ps.describeProfile(pending)
		checkProfileFaults(ps, b)
		refuseSkippedProfileQueries(p, ps.Input)
	}
}

// addProfileApprovalSteps records the digest before anything else, so that an interrupted run can be planned again with all queries. Only
// an apply step may create a state ConfigMap, so new clusters get the digest after those steps.
func addProfileApprovalSteps(b *planBuilder, pending []*targetCluster) {
	var existing, created []string
	for _, s := range pending {
		switch {
		case s.state.Stored.Exists:
			existing = append(existing, s.name)
		case slices.ContainsFunc(b.plan.Steps, func(step Step) bool { return step.Cluster == s.name && step.Traits().Overlay }):
			created = append(created, s.name)
		}
	}
	newStep := func(id string, clusters []string) Step {
		return Step{
			ID: id, Kind: KindHook, Summary: "Record the approval of the profile in " + strings.Join(clusters, ", "),
			Why: "lets plan and status run its commands", Payload: Payload{Hook: HookApproveProfile, ApproveIn: clusters},
		}
	}
	if len(created) > 0 {
		b.insertBarrier(indexAfterFirstApplies(b.plan.Steps, created), newStep("profile/new-clusters", created))
	}
	if len(existing) > 0 {
		b.insertBarrier(0, newStep("profile/approval", existing))
	}
}

// indexAfterFirstApplies returns the first index at which each of the clusters has a state ConfigMap.
func indexAfterFirstApplies(steps []Step, clusters []string) int {
	index := 0
	for _, cluster := range clusters {
		index = max(index, 1+slices.IndexFunc(steps, func(s Step) bool { return s.Cluster == cluster && s.Traits().Overlay }))
	}
	return index
}

// refuseSkippedProfileQueries refuses a plan that may depend on queries that could not run, such as the member list or the check for a
// split brain. It can be called again after further queries.
func refuseSkippedProfileQueries(p *Plan, in Input) {
	states := in.availableStates()
	isRefused := slices.ContainsFunc(p.Refusals, func(r Refusal) bool { return r.Code == codeProfileNotApproved })
	if p.Profile == nil || isRefused || !regions.DatabaseHasData(in.Topology, states) || !dependsOnDatabaseQueries(p) {
		return
	}
	// `quorate profile approve` cannot help a cluster that has lost its state ConfigMap, and the other clusters answer the queries.
	isManaged := slices.ContainsFunc(states, hasStateConfigMap)
	skipped := lists.Filter(states, func(s regions.ClusterState) bool {
		return slices.Contains(in.QueriesSkippedIn, s.Cluster) && (s.Stored.Exists || !isManaged)
	})
	if len(skipped) == 0 {
		return
	}
	hint := "review the commands above and run `quorate profile approve`, or restore the approved version of the profile. Then re-run " +
		"this command"
	if !isManaged {
		hint = "first apply a topology that restarts, adds and removes no replica, such as the one that `quorate adopt` writes, with " +
			"this profile. That run approves the profile"
	}
	p.Refusals, p.Estimate = slices.Insert(p.Refusals, 0, Refusal{
		Code: codeProfileNotApproved, Cluster: skipped[0].Cluster, Hint: hint,
		Message: fmt.Sprintf("this plan depends on database queries that did not run, because profile %s is new or has changed in %s",
			texts.SafeValue(p.Profile.Path),
			strings.Join(lists.Map(skipped, func(s regions.ClusterState) string { return s.Cluster }), ", ")),
	}), nil
}

// dependsOnDatabaseQueries reports whether a missing query result could make the plan unsafe, or be the reason for its refusals.
func dependsOnDatabaseQueries(p *Plan) bool {
	return len(p.Refusals)+len(p.Held)+len(p.Settings) > 0 || p.HasStep(func(t Traits) bool {
		return t.Replicas != "" && t.Replicas != EffectChecks || t.Final != "" || t.HistoryChange == regions.ChangeLeader
	})
}

// profileApprovalDrift reports the clusters that have lost their approval since the plan was saved. The saved plan does not show the
// commands that it would approve there.
func (s *SavedPlan) profileApprovalDrift(in Input, fresh *Plan) []Drift {
	if in.Profile.Digest() != s.Baseline.Profile {
		return nil // a changed profile is reported elsewhere
	}
	unreviewed := lists.Difference(fresh.ClustersApprovingProfile(), s.ClustersApprovingProfile())
	return lists.Map(unreviewed, func(cluster string) Drift {
		return Drift{Code: "profile", Cluster: cluster, Message: "the profile was approved when the plan was saved, but no longer is"}
	})
}

// ClustersApprovingProfile returns the clusters in which running the plan allows the commands of a new or changed directory profile.
func (p *Plan) ClustersApprovingProfile() []string {
	if p.Profile == nil {
		return nil
	}
	return p.Profile.ApproveIn
}
