package e2e

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/regions"
)

// One deployment is installed, upgraded and scaled up. Soak runs repeat this on clusters that behave like Kubernetes before 1.35.
func TestStory(t *testing.T) {
	t.Parallel()
	gates := map[string]func(*testing.T) *sandboxHandle{"gate-on": func(t *testing.T) *sandboxHandle { return sandbox(t, "gate-on") }}
	if variants.All {
		gates["gate-off"] = formerSandbox
	}
	for name, gate := range gates {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBank(t, gate(t), "story")
			b.write(func(s *settings) {
				s.Replicas = each(3)
				if name == "gate-on" {
					s.TLS = ""
				}
			})
			b.installs()
			b.upgrades()
			b.scalesOut()
		})
	}
}

// installs checks that the regions start in order, the database is initialised exactly once, and the plan is then empty.
func (b *bank) installs() {
	b.t.Helper()
	b.expect(2, "plan", "--detailed-exitcode")
	if steps := b.plan().Steps; !slices.ContainsFunc(steps, func(s planner.Step) bool {
		return s.Kind == planner.KindInit && strings.Contains(s.Summary, "use1/story-0")
	}) {
		b.t.Fatalf("the plan does not initialise in slot 0: %+v", steps)
	}
	b.applyAsRehearsed("")
	b.expectSettled()
	if inits := b.sandbox.inits(b.t, b.settings.Name); !slices.Equal(inits, []string{"use1/story/story-0"}) {
		b.t.Fatalf("inits: %v, want exactly one, in use1/story/story-0", inits)
	}
	var started []string
	for _, e := range b.journals() {
		if e.Event == journal.StepWrote && e.Kind == "scale" {
			started = append(started, e.Cluster)
		}
	}
	if !slices.Equal(started, clusterNames) {
		b.t.Errorf("regions started in the order %v, want %v", started, clusterNames)
	}
	b.expectEmpty()
}

// upgrades checks that the canary is updated first, and that at most one replica is down across all clusters.
func (b *bank) upgrades() {
	b.t.Helper()
	before := len(b.journals())
	recorded := podwatch.Record(b.t, b.sandbox.clients, b.settings.Name)
	former := b.former()
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	kept := regions.FailureZone
	if b.settings.Locality == "none" { // the database does not know its availability zones
		kept = regions.FailureNode
	}
	for _, step := range b.plan().Steps {
		if !step.Disruptive() {
			continue
		}
		if e := step.Exposure; e.Strongest() != kept {
			b.t.Errorf("%s: %v, want exactly the loss of a %s tolerated", step.ID, e, kept)
		}
	}
	b.applyAsRehearsed(former)
	recorded.Close()
	order := recorded.Judge(b.t, b.journals()[before:])
	want := []string{
		"usw1/story-2", "usw1/story-1", "usw1/story-0",
		"use1/story-2", "use1/story-1", "use1/story-0",
		"euw1/story-2", "euw1/story-1", "euw1/story-0",
	}
	if !slices.Equal(order, want) {
		b.t.Errorf("replicas were updated in the order %v, want %v", order, want)
	}
	b.expectSettled()
	b.expectEmpty()
}

// scalesOut checks that adding replicas restarts none of the existing ones.
func (b *bank) scalesOut() {
	b.t.Helper()
	recorded := podwatch.Record(b.t, b.sandbox.clients, b.settings.Name)
	former := b.former()
	b.write(func(s *settings) { s.Replicas["use1"] = 5; s.Replicas["euw1"] = 4 })
	b.applyAsRehearsed(former)
	recorded.Close()
	for _, cluster := range clusterNames {
		for _, e := range recorded.Events(cluster) {
			if !e.Up && strings.HasSuffix(e.Pod, "-0") {
				b.t.Errorf("%s/%s went down during a scale-out", cluster, e.Pod)
			}
		}
	}
	if inits := b.sandbox.inits(b.t, b.settings.Name); len(inits) != 1 {
		b.t.Errorf("the database was initialised in %v", inits)
	}
	b.expectSettled()
	b.expectEmpty()
}
