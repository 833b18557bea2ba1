package safety

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func TestActionAfterFailedRun(t *testing.T) {
	t.Parallel()
	update := &planner.Plan{Summary: planner.Summary{Disruptive: 3}}
	configured, worked := &AutoRollback{}, &AutoRollback{Target: regions.RollbackTarget{Worked: true}}
	for name, tt := range map[string]struct {
		run   Run
		cause FailureCause
		auto  *AutoRollback
		want  FailureAction
	}{
		"a step fails":                     {Run{Plan: update}, StepFailed, configured, RollBack},
		"no rollback is configured":        {Run{Plan: update}, StepFailed, nil, SuggestRollback},
		"the templates have worked before": {Run{Plan: update}, StepFailed, worked, SuggestRollback},
		"an interruption":                  {Run{Plan: update}, OtherCause, configured, ReportFailure},
		"an unrelated quorum loss":         {Run{Plan: update}, QuorumLost, configured, ReportFailure},
		"updated replicas cost the quorum": {Run{Plan: update}, QuorumLostByUpdate, configured, RollBack},
		"a rollback fails":                 {Run{Plan: update, IsRollback: true}, StepFailed, configured, ReportFailure},
		"maintenance fails":                {Run{Plan: update, IsMaintenance: true}, StepFailed, nil, ReportFailure},
		"nothing was disrupted":            {Run{Plan: &planner.Plan{}}, StepFailed, configured, ReportFailure},
	} {
		assert.Check(t, AfterFailedRun(tt.run, tt.cause, tt.auto) == tt.want, name)
	}
}

func TestAutomaticRollbackRemovesNoMembers(t *testing.T) {
	t.Parallel()
	check := func(plan planner.Plan) error { return CheckAutoRollbackPlan(&regions.Topology{}, &plan) }
	assert.NilError(t, check(planner.Plan{Summary: planner.Summary{Disruptive: 3, Added: 1}}))
	assert.Assert(t, check(planner.Plan{Summary: planner.Summary{Removed: 1}}) != nil)
	assert.Assert(t, check(planner.Plan{RemovedClusters: []planner.RemovedClusterView{{Name: "use1"}}}) != nil)
}

func TestUnattendedRollbackApprovesNoOtherProfile(t *testing.T) {
	t.Parallel()
	builtIn, directory := &regions.Topology{}, &regions.Topology{ProfileSource: &profiles.Source{Digest: "current"}}
	plan := func(digest string, approveIn ...string) *planner.Plan {
		return &planner.Plan{Profile: &planner.ProfileView{Digest: digest, ApproveIn: approveIn}}
	}
	for _, check := range []func(*regions.Topology, *planner.Plan) error{CheckUnreviewedProfile, CheckAutoRollbackPlan} {
		assert.NilError(t, check(builtIn, &planner.Plan{}))
		assert.NilError(t, check(builtIn, plan("earlier")))
		assert.NilError(t, check(directory, plan("current", "use1")))
		assert.Assert(t, check(builtIn, plan("earlier", "use1")) != nil)
		assert.Assert(t, check(directory, plan("earlier", "use1")) != nil)
	}
}
