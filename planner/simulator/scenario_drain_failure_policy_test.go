package simulator

import (
	"regexp"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

const webhookConfigurationKind = "ValidatingWebhookConfiguration"

// With Ignore, a firewall in front of the webhook blocks no drain. With Fail it does, so the run must not succeed.
func TestApplyChecksAWebhookWhoseFailurePolicyChanges(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := cockroachTopology(imageV1).withWebhook()
		f.mustApply(w.withEdit(func(t *regions.Topology) { t.Spec.EvictionWebhook.FailurePolicy = "Ignore" }), "install")
		f.mutateLocked(func() { f.queries.editState = func(s *regions.ClusterState) { s.Webhook.Report.Reached = false } })
		f.assertFailsAtStep(f.prepareApply(w, "default"), "west/webhook/ready")
	})
}

// A registration without its pods would reject evictions, also after a run that was interrupted between the two deletions.
func TestWebhookIsUnregisteredBeforeItStops(t *testing.T) {
	t.Parallel()
	three := withDynamicMembership(withBuiltinTLS(etcdTopology(etcdImageV1)))
	four := withFourthRegion(three, 2)
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(four.withWebhook(), "install")
		for name, test := range map[string]struct {
			run      *preparedRun
			clusters int
		}{
			"destroy":                {f.prepareDestroy(four.withWebhook(), "destroy", true), 4},
			"removal of the webhook": {f.prepareApply(four, "off"), 4},
			"removal of a cluster":   {f.prepareApplyAllowingRemoval(three.withWebhook(), "fewer", "south"), 1},
		} {
			unregistered := 0
			for _, step := range test.run.plan.Steps {
				refs := step.Payload.Objects
				at := slices.IndexFunc(refs, func(r regions.ObjectRef) bool { return r.Kind == webhookConfigurationKind })
				if at >= 0 && step.Kind != planner.KindApply {
					unregistered++
					assert.Check(t, !slices.ContainsFunc(refs[:at], func(r regions.ObjectRef) bool { return r.Namespace != "" }), name)
				}
			}
			assert.Equal(t, unregistered, test.clusters, name)
		}
	})
}

// A webhook that is down must not block the eviction of its own pods, or of any other that is not a member.
func TestWebhookInterceptsOnlyMembers(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		in := f.observeInput(postgresTopology().withReaders(1, 1).withProxies("1").withWebhook(), "plan")
		objects, name := in.Desired[west0.Cluster], in.Topology.Metadata.Name
		at := slices.IndexFunc(objects, func(o map[string]any) bool { return o["kind"] == webhookConfigurationKind })
		webhook := objects[at]["webhooks"].([]any)[0].(map[string]any)
		expression := webhook["matchConditions"].([]any)[0].(map[string]any)["expression"].(string)
		parts := regexp.MustCompile(`^request.namespace == '(.+)' && request.name.matches\('(.+)'\)$`).FindStringSubmatch(expression)
		assert.Equal(t, parts[1], in.Topology.Spec.Namespace)
		intercepts := regexp.MustCompile(parts[2]).MatchString
		assert.Check(t, intercepts(west0.Pod()) && intercepts(drains.ProbeName(name)))
		others := []string{in.Topology.ReadPool() + "-0", "other-" + west0.Pod()}
		for _, object := range objects {
			if ref := planner.RefOf(object); ref.Kind == "Deployment" {
				others = append(others, ref.Name+"-5678945678-24567")
			}
		}
		assert.Assert(t, len(others) >= 4, others)
		for _, pod := range others {
			assert.Check(t, !intercepts(pod), pod)
		}
	})
}
