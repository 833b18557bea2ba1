package planner

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
)

// harmlessSteps says why a step kind needs only the checks of every plan. A hook is listed by its name.
func harmlessSteps() map[string]string {
	reasons := map[string]string{}
	for reason, kinds := range map[string][]Kind{
		"it only reads or waits":              {KindVerifyDNS, KindCheckConnectivity, KindSoak, HookConfigured},
		"it only sets up the webhook":         {HookWebhook},
		"it only issues tokens":               {HookScheduleTokens},
		"it only reads the proxies":           {HookProxies},
		"no plan contains it":                 {KindDNS, KindApprove, KindHook},
		"it only creates what is missing":     {KindNamespace, KindCreateLoadBalancers},
		"it restarts no replica":              {KindCredentials, KindMemberList, KindPartition, HookReload, HookCertificates, HookSecret},
		"it tests and reverts its change":     {HookScripts},
		"it drops nothing, restarts nothing":  {HookAccounts},
		"it restores service":                 {KindHeal, KindCancelRemoval, HookRestored},
		"it stops if a database exists":       {KindInit},
		"no replica is reached through it":    {KindSwitchDNS, KindDeleteLoadBalancers},
		"it works on copies or on the lock":   {KindStageVolumes, KindResetLock, HookCheckImage, HookCheckRepository},
		"its effects follow from its payload": {KindRecordRestore, HookImport},
		"it has the checks of the next step":  {HookEvacuated},
		"it only writes the state ConfigMap": {
			HookClusterID, HookAcceptID, HookStartRollbackWindow, HookRebuilt, HookApproveProfile, HookScaleIn, HookRestart, HookRestarted,
			HookOwner, HookLeaderRegions,
		},
		"it only writes to the repository":                                                {HookBackup},
		"it starts a database on a copy, after the checked steps that retain the volumes": {HookPromote},
		"it changes a setting, and can be undone": {
			HookReplication, HookPlacement, HookSettings, HookBlockFinalization, HookFinalize, HookDisarm, HookConfigure,
		},
	} {
		for _, kind := range kinds {
			reasons[string(kind)] = reason
		}
	}
	return reasons
}

// A new step kind fails here until its Traits give it an effect, or harmlessSteps says why it has none.
func TestEveryStepKindIsCoveredByChecks(t *testing.T) {
	t.Parallel()
	harmless := map[string]bool{}
	for _, traits := range traitsTable {
		step, name := Step{Kind: traits.Kind}, string(traits.Kind)
		if traits.Hook != "" {
			name = traits.Hook
		}
		e := effectsOf(step, traits)
		if e == 0 {
			harmless[name] = true
			continue
		}
		isCovered := slices.ContainsFunc(safetyChecks(), func(c safetyCheck) bool { return c.effects&e != 0 })
		assert.Check(t, isCovered, "no check covers %s", name)
	}
	assert.DeepEqual(t, slices.Sorted(maps.Keys(harmless)), slices.Sorted(maps.Keys(harmlessSteps())))
}

func TestEveryEffectHasACheck(t *testing.T) {
	t.Parallel()
	var covered effects
	for _, c := range safetyChecks() {
		covered |= c.effects
	}
	assert.Equal(t, covered, everyPlan<<1-1)
}

func TestChecksAreNamedAndExemptionsAreExplained(t *testing.T) {
	t.Parallel()
	assert.Equal(t, len(lists.SortedUnique(CheckNames())), len(CheckNames()))
	for _, c := range safetyChecks() {
		assert.Check(t, c.evaluate != nil || c.evidence != nil, "%s does nothing", c.name)
		hasEvidence := c.evidence != nil || c.name == checkHealth // its evidence orders the steps, so their request asks for it
		assert.Check(t, !slices.Contains(AssumableChecks(), c.name) || hasEvidence, "%s is never unknown", c.name)
		for _, e := range c.exemptions {
			assert.Check(t, e.applies != nil && len(strings.Fields(e.reason)) > 3, "%s has an exemption without a reason", c.name)
		}
	}
	assert.Equal(t, len(lists.Difference(AssumableChecks(), CheckNames())), 0)
}

func TestReferenceListsEveryCheck(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/reference/safety-checks.md")
	assert.NilError(t, err)
	var listed, assumable []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z][a-z-]+)`( \\\\\\*)? \\|").FindAllStringSubmatch(string(page), -1) {
		if listed = append(listed, row[1]); row[2] != "" {
			assumable = append(assumable, row[1])
		}
	}
	assert.DeepEqual(t, lists.SortedUnique(listed), lists.SortedUnique(CheckNames()))
	assert.DeepEqual(t, lists.SortedUnique(assumable), lists.SortedUnique(AssumableChecks()))
}
