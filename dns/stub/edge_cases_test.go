package stub

import (
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
)

func TestAKSDetectsConflictInMainCorefile(t *testing.T) {
	t.Parallel()
	in := Input{
		Flavour: AKS, Entry: mustDelegationEntry(t, "10.96.0.53"),
		Main: Config{
			Object: "ConfigMap coredns", Data: map[string]string{CorefileKey: aksCorefile + "bank.db.example.com:53 {\n  whoami\n}\n"},
		},
		Custom: Config{Object: "ConfigMap coredns-custom"},
	}
	if edit := mustPlan(t, in); edit.State != Foreign || edit.HasChanges() ||
		!strings.Contains(edit.Refusal.Error(), "ConfigMap coredns Corefile, line") {
		t.Errorf("%+v", edit)
	}
}

// The block would absorb the next key, and CoreDNS would fail with "Unknown directive".
func TestAKSRefusesBracelessBlockInOtherKey(t *testing.T) {
	t.Parallel()
	in := Input{
		Flavour: AKS, Entry: mustDelegationEntry(t, "10.96.0.53"),
		Main:   Config{Object: "ConfigMap coredns", Data: map[string]string{CorefileKey: aksCorefile}},
		Custom: Config{Object: "ConfigMap coredns-custom", Data: map[string]string{"a.server": "example.org:53\nforward . 192.0.2.1\n"}},
	}
	if edit := mustPlan(t, in); edit.State != Foreign || edit.HasChanges() ||
		!strings.Contains(edit.Refusal.Error(), "coredns-custom a.server: line 1:") {
		t.Errorf("%+v", edit)
	}
}

// A commented-out import does not count.
func TestAKSRequiresCustomImport(t *testing.T) {
	t.Parallel()
	commented := strings.Replace(aksCorefile, "import custom/*.server", "# import custom/*.server", 1)
	main := Config{Object: "ConfigMap coredns", Data: map[string]string{CorefileKey: commented}}
	if flavour, err := DetectFlavour(main, nil, false); err != nil || flavour != Corefile {
		t.Errorf("taken for %s %v", flavour, err)
	}
	in := Input{Flavour: AKS, Entry: mustDelegationEntry(t, "10.96.0.53"), Main: main, Custom: Config{Object: "ConfigMap coredns-custom"}}
	if _, err := Plan(in); err == nil || !strings.Contains(err.Error(), "custom/*.server") {
		t.Errorf("written to a file that is not imported: %v", err)
	}
	in.Remove = true
	if _, err := Plan(in); err != nil {
		t.Errorf("removal: %v", err)
	}
}

// With an entry in coredns-custom, a second one in the Corefile would stop CoreDNS from starting.
func TestDuplicateEntryIsRefused(t *testing.T) {
	t.Parallel()
	in := Input{
		Flavour: AKS, Entry: mustDelegationEntry(t, "10.96.0.53"),
		Main:   Config{Object: "ConfigMap coredns", Data: map[string]string{CorefileKey: aksCorefile}},
		Custom: Config{Object: "ConfigMap coredns-custom"},
	}
	written := mustPlan(t, in)
	in.Flavour, in.Custom.Data = Corefile, map[string]string{written.Key: written.After}
	if edit := mustPlan(t, in); edit.State != Foreign || edit.HasChanges() ||
		!strings.Contains(edit.Refusal.Error(), "coredns-custom quorate-bank.server, line 3") {
		t.Errorf("%+v", edit)
	}
	in.Main.Data[CorefileKey] = kubeadmCorefile // imports nothing
	if edit := mustPlan(t, in); edit.State != Absent || !edit.HasChanges() {
		t.Errorf("%+v", edit)
	}
}

// A block for the zone itself is still refused.
func TestForceAllowsShadowingParentZone(t *testing.T) {
	t.Parallel()
	above := kubeadmCorefile + "example.com:53 {\n  hosts {\n    10.0.0.1 www.example.com\n    fallthrough\n  }\n  forward . 10.0.0.2\n}\n"
	in := corefileInput(above, mustDelegationEntry(t, "10.96.0.53"))
	if edit := mustPlan(t, in); edit.State != Foreign || edit.HasChanges() || !strings.Contains(edit.Refusal.Error(), "--force") {
		t.Errorf("%+v", edit)
	}
	in.Force = true
	if edit := mustPlan(t, in); !edit.HasChanges() || len(edit.Notes) != 1 || !strings.Contains(edit.Notes[0], "bank.db.example.com") {
		t.Errorf("by force: %+v", edit)
	}
	in.Main.Data[CorefileKey] = above + "bank.db.example.com:53 {\n  whoami\n}\n"
	if edit := mustPlan(t, in); edit.State != Foreign || edit.HasChanges() {
		t.Errorf("a block of the zone, by force: %+v", edit)
	}
}

func TestConflictInNestedSnippet(t *testing.T) {
	t.Parallel()
	text := "(inner) {\n  forward bank.db.example.com 10.9.9.9\n}\n(outer) {\n  import inner\n}\n" +
		strings.Replace(kubeadmCorefile, "    errors\n", "    errors\n    import outer\n", 1)
	edit := mustPlan(t, corefileInput(text, mustDelegationEntry(t, "10.96.0.53")))
	if edit.State != Foreign || edit.HasChanges() ||
		!strings.Contains(edit.Refusal.Error(), "line 9: cannot add the stub entry, because the forward plugin ") {
		t.Errorf("%+v", edit)
	}
}

// No single Service covers all replicas of the cluster.
func TestForwardingChainOmitsClusterNameWithTwoPools(t *testing.T) {
	t.Parallel()
	in := bankChainInput()
	in.Services = map[string]string{"odd": "svc-odd", "even": "svc-even"}
	in.Slots = nil
	usw1 := &in.Topology.Spec.Regions[0].Clusters[0]
	usw1.Replicas, usw1.Pools = 0, map[string]int{"odd": 1, "even": 1}
	entry, err := ForwardingChainEntry(ChainInput{Topology: in.Topology, Services: in.Services, Servers: in.Servers}, usw1.Name)
	if err != nil {
		t.Fatal(err)
	}
	own := 0
	for _, d := range entry.Domains {
		for _, r := range d.Rewrites {
			if own++; r.Exact {
				t.Errorf("%s is turned into %s", r.From, r.To)
			}
		}
	}
	if own != 2 {
		t.Errorf("%d rewrites, one for each pool is wanted", own)
	}
}

// `kubeadm upgrade` keeps the blocks but drops all comments (coredns/corefile-migration).
func TestEntryIsRecognisedWithoutMarkers(t *testing.T) {
	t.Parallel()
	chain, err := ForwardingChainEntry(bankChainInput(), "use1")
	if err != nil {
		t.Fatal(err)
	}
	for name, e := range map[string]Entry{"delegation": mustDelegationEntry(t, "10.96.0.53"), "chain": chain} {
		written := mustPlan(t, corefileInput(kubeadmCorefile, e)).After
		migrated := strings.ReplaceAll(regexp.MustCompile(`(?m)^#.*\n`).ReplaceAllString(written, ""), "    ", "  ")
		edit := mustPlan(t, corefileInput(migrated, e))
		if edit.State != Outdated || !edit.HasChanges() || edit.After != mustPlan(t,
			corefileInput(strings.ReplaceAll(kubeadmCorefile, "    ", "  "), e)).After {
			t.Errorf("%s: %s %s %v\n%s", name, edit.State, edit.Why, edit.Refusal, edit.After)
		}
		golden.Assert(t, edit.Why+"\n", "why-marks-lost.golden")
		removed := corefileInput(migrated, Entry{Deployment: e.Deployment, Zone: e.Zone})
		removed.Remove = true
		if edit := mustPlan(t, removed); edit.State != Absent || edit.HasChanges() || len(edit.Notes) == 0 {
			t.Errorf("%s, removed: %+v", name, edit)
		}
		for _, foreign := range []string{
			strings.Replace(migrated, "cache 5\n", "cache 5 # ours\n", 1), strings.Replace(migrated, "cache 5\n", "cache 6\n", 1),
			migrated + "\n}",
		} {
			if edit, err := Plan(corefileInput(foreign, e)); err == nil && (edit.State != Foreign || edit.HasChanges()) {
				t.Errorf("%s, edited externally: %s\n%s", name, edit.State, edit.After)
			}
		}
	}
}
