package discover

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
	"pgregory.net/rapid"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// newClusterFacts describes a cluster with one node in each of three zones.
func newClusterFacts(context, region string, change ...func(*Facts)) Facts {
	f := Facts{
		Context: context, Version: "v1.37.2", UID: "uid-of-" + context,
		Classes: []Class{{Name: "fast-ssd"}, {Name: "standard", Default: true}},
	}
	for _, zone := range []string{"c", "a", "b"} {
		f.Nodes = append(f.Nodes, Node{Name: "n-" + zone, Region: region, Zone: region + "-" + zone, MilliCPU: 8000, Memory: 32 << 30})
	}
	for _, c := range change {
		c(&f)
	}
	return f
}

func newTestChoices(change ...func(*Choices)) Choices {
	c := Choices{
		Name: "bank", Profile: "cockroachdb", Image: "cockroachdb/cockroach:v25.4.1", Zone: "bank.db.internal", Size: "100Gi", Replicas: 3,
	}
	for _, f := range change {
		f(&c)
	}
	return c
}

// Each golden file also has the proposal's validation problems.
func TestGoldenProposals(t *testing.T) {
	three := []Facts{newClusterFacts("use1", "us-east1"), newClusterFacts("usw1", "us-west1"), newClusterFacts("euw1", "europe-west1")}
	older := func(f *Facts) { f.Version = "v1.34.1" }
	sandbox := func(f *Facts) { f.Sandbox = true }
	for name, test := range map[string]struct {
		choices     Choices
		facts       []Facts
		unreachable []UnreachableContext
		valid       bool
	}{
		"three-regions": {newTestChoices(), three, nil, true},
		"sandbox": {newTestChoices(), []Facts{
			newClusterFacts("use1", "us-east1", sandbox), newClusterFacts("usw1", "us-west1", sandbox), newClusterFacts("euw1",
				"europe-west1", sandbox),
		}, nil, true},
		"authorities": {newTestChoices(func(c *Choices) { c.DNSServers = []string{"10.0.0.53:53"} }), three, nil, true},
		"one-region":  {newTestChoices(), []Facts{newClusterFacts("prod", "us-east1")}, nil, true},
		"left-out": {
			newTestChoices(), []Facts{
				newClusterFacts("gke_acme_us-east1_prod", "us-east1", func(f *Facts) { f.UID = "same" }),
				newClusterFacts("prod", "us-east1", func(f *Facts) { f.UID = "same" }),
				newClusterFacts("bare", ""),
				newClusterFacts("arn:aws:eks:us-west-2:123456789012:cluster/prod", "us-west-2"),
			}, []UnreachableContext{{"old", "it cannot be reached"}, {"a: {strange}\nname", "it refused\nthese credentials"}}, true,
		},
		"mixed": {
			newTestChoices(func(c *Choices) { c.Replicas = 2; c.Image = "cockroachdb/cockroach" }), []Facts{
				newClusterFacts("a", "r1", func(f *Facts) {
					f.Version = "v1.34.1-gke.100"
					f.Classes = []Class{{Name: "gp3", Default: true, Immediate: true}}
				}),
				newClusterFacts("b", "r2", func(f *Facts) {
					f.Forbidden, f.Nodes, f.Classes = []string{Nodes, StorageClasses}, nil, nil
				}),
				newClusterFacts("c", "R_3", func(f *Facts) {
					f.Nodes[0].Region = "r9"
					f.Classes = []Class{{Name: "gp3", Immediate: true}, {Name: "io2"}}
					f.Nodes[1].PodCIDRs = []string{"10.1.0.0/24"}
				}),
				newClusterFacts("d", "r4", func(f *Facts) {
					f.Nodes[0].PodCIDRs = []string{"10.1.0.0/16", "fd00::/64"}
					f.Classes = []Class{{Name: "gp3"}, {Name: "io2"}}
				}),
			}, nil, true,
		},
		"set-per-zone": {
			newTestChoices(), []Facts{
				newClusterFacts("use1", "us-east1", older), newClusterFacts("usw1", "us-west1"), newClusterFacts("euw1", "europe-west1"),
			}, nil, true,
		},
		"no-common-class": {
			newTestChoices(), []Facts{
				newClusterFacts("a", "r1", func(f *Facts) { f.Classes = []Class{{Name: "gp3"}} }),
				newClusterFacts("b", "r2", func(f *Facts) {
					f.Classes = []Class{{Name: "pd-hdd", Immediate: true}, {Name: "pd-ssd"}, {Name: "standard", Default: true}}
				}),
			}, nil, true,
		},
		"issuer":  {newTestChoices(func(c *Choices) { c.Issuer, c.IssuerKind = "databases", "Issuer" }), three, nil, true},
		"generic": {Choices{Name: "db", Profile: "generic", Base: "./base", Replicas: 3}, three[:1], nil, true},
		"etcd": {newTestChoices(func(c *Choices) {
			c.Profile, c.Image, c.Replicas = "etcd", "registry.example/etcd@sha256:"+strings.Repeat("a", 64), 1
		}), three, nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			choices := test.choices
			if name == "mixed" {
				choices.Regions = map[string]string{"b": "r2"}
			}
			p := Propose(choices, test.facts, test.unreachable)
			assertRepeatsNoDefault(t, p)
			if valid := len(p.Problems.Errors()) == 0; valid != test.valid {
				t.Errorf("valid: %v, want %v: %v", valid, test.valid, p.Problems)
			}
			got := string(p.Text) + "=====\n"
			for _, problem := range p.Problems {
				got += string(problem.Severity) + " " + problem.String() + "\n"
			}
			for _, text := range p.Ahead {
				got += "ahead " + text + "\n"
			}
			golden.Assert(t, got, name+".golden")
		})
	}
}

// The chosen mode is valid, and the file explains any fallback.
func TestLocalityModeChoice(t *testing.T) {
	older := func(f *Facts) { f.Version = "v1.34.1" }
	unlabelled := func(f *Facts) { f.Nodes[1].Zone = "" }
	var output strings.Builder
	for _, test := range []struct {
		name    string
		choices Choices
		facts   []Facts
		mode    string
	}{
		{"all new", newTestChoices(), []Facts{newClusterFacts("a", "r1")}, "podLabel"},
		{"new, unlabelled", newTestChoices(), []Facts{newClusterFacts("a", "r1", unlabelled)}, "none"},
		{"one is older", newTestChoices(), []Facts{newClusterFacts("a", "r1"), newClusterFacts("b", "r2", older)}, "statefulSetPerZone"},
		{"no version", newTestChoices(), []Facts{newClusterFacts("a", "r1", func(f *Facts) { f.Version = "" })}, "statefulSetPerZone"},
		{"older, unlabelled", newTestChoices(), []Facts{newClusterFacts("a", "r1", older, unlabelled)}, "none"},
		{"older, no nodes", newTestChoices(), []Facts{newClusterFacts("a", "r1", older, func(f *Facts) { f.Nodes = nil })}, "none"},
		{
			"older, odd zones", newTestChoices(),
			[]Facts{newClusterFacts("a", "r1", older, func(f *Facts) { f.Nodes[0].Zone = "Zone_1" })},
			"none",
		},
		{"older, long zones", newTestChoices(), []Facts{newClusterFacts("a", "r1", older, func(f *Facts) {
			f.Nodes[0].Zone = strings.Repeat("z", 50)
		})}, "none"},
		{
			"older, own objects",
			Choices{Name: "db", Profile: "generic", Base: "./base", Replicas: 3},
			[]Facts{newClusterFacts("a", "r1", older)},
			"none",
		},
	} {
		if test.choices.Profile != "generic" {
			test.choices.DNSServers = []string{"10.0.0.53:53"}
		}
		regionNamed := map[string]string{}
		for _, f := range test.facts {
			regionNamed[f.Context] = "r-" + f.Context
		}
		test.choices.Regions = regionNamed
		p := Propose(test.choices, test.facts, nil)
		top, problems := load.Parse(p.Text, "")
		if top == nil || len(problems.Errors()) > 0 || top.Spec.Locality.Zone != test.mode {
			t.Errorf("%s: not the valid way %s: %v\n%s", test.name, test.mode, problems.Errors(), p.Text)
		}
		fmt.Fprintf(&output, "%s:\n%s", test.name, commentAboveLine(string(p.Text), "  locality:\n"))
	}
	golden.Assert(t, output.String(), "why-locality.golden")
}

func TestOldestKubernetesVersionIsWritten(t *testing.T) {
	for version, want := range map[string]string{"v1.29.9-gke.1": "v1.29", "v1.30.0": ""} {
		choices := newTestChoices()
		choices.DNSServers = []string{"10.0.0.53:53"}
		facts := []Facts{newClusterFacts("a", "r1"), newClusterFacts("b", "r2", func(f *Facts) { f.Version = version })}
		top, problems := load.Parse(Propose(choices, facts, nil).Text, "")
		if len(problems.Errors()) > 0 || top.Spec.MinKubernetesVersion != want {
			t.Errorf("%s: want %q, problems %v", version, want, problems.Errors())
		}
	}
}

func commentAboveLine(text, line string) string {
	before, _, _ := strings.Cut(text, line)
	comment := ""
	for lines := strings.SplitAfter(before, "\n"); len(lines) > 1; lines = lines[:len(lines)-1] {
		last := lines[len(lines)-2]
		if !strings.HasPrefix(last, "  # ") {
			break
		}
		comment = last + comment
	}
	return comment
}

// The YAML parser treats U+2028 as a line break, but the encoder does not.
func TestContextNamesRoundTripThroughYAML(t *testing.T) {
	for _, text := range []string{"\u2028", "a\u0085b", "a\nb", "\x00", "\ufeff", "plain", "a: b", "#", "~", "3"} {
		p := Propose(newTestChoices(), []Facts{newClusterFacts(text, "r1")}, nil)
		if parsed, problems := load.Parse(p.Text, ""); parsed == nil || parsed.Spec.Regions[0].Clusters[0].Context != text {
			t.Errorf("context %q is not read back: %v\n%s", text, problems.Errors(), p.Text)
		}
	}
}

func TestClusterNameFromContext(t *testing.T) {
	for _, test := range []struct{ context, want string }{
		{"use1", "use1"},
		{"gke_acme_us-east1-b_prod", "prod-us-east1-b"},
		{"arn:aws:eks:us-west-2:123456789012:cluster/Prod", "prod-us-west-2"},
		{"kubernetes-admin@kubernetes", "kubernetes-admin-kubernetes"},
		{"ns1", "k8s-ns1"},
		{"join-me", "k8s-join-me"},
		{"日本", "cluster"},
		{"--", "cluster"},
		{"taken", "taken-2"},
		{strings.Repeat("a", 39) + "-b", strings.Repeat("a", 39)},
	} {
		if got := clusterNameFromContext(test.context, []string{"taken"}); got != test.want {
			t.Errorf("%q becomes %q, want %q", test.context, got, test.want)
		}
	}
}

func TestGeneratedNamesAreValidAndUnique(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		contexts := rapid.SliceOfNDistinct(rapid.StringN(1, 60, -1), 1, 6, rapid.ID).Draw(t, "contexts")
		var facts []Facts
		var unreachable []UnreachableContext
		for i, context := range contexts {
			if rapid.IntRange(0, 3).Draw(t, "silent") == 0 {
				unreachable = append(unreachable, UnreachableContext{context, rapid.String().Draw(t, "reason")})
				continue
			}
			// A region can be named like a context, to provoke collisions with cluster names.
			facts = append(facts, newClusterFacts(context, rapid.SampledFrom([]string{"r1", "us-east1", "Ns", contexts[0]}).Draw(t,
				"region"),
				func(f *Facts) {
					f.UID = string(rune('a' + i))
					for j := range f.Nodes {
						f.Nodes[j].Zone = string(rune('a'+i)) + string(rune('a'+j))
					}
				}))
		}
		p := Propose(newTestChoices(), facts, unreachable)
		if len(facts) > 0 && len(p.Clusters) == len(facts) && len(p.Problems.Errors()) > 0 {
			t.Fatalf("%v\n%s", p.Problems.Errors(), p.Text)
		}
		parsed, _ := load.Parse(p.Text, "")
		if parsed == nil {
			t.Fatalf("not YAML:\n%s", p.Text)
		}
		for _, f := range p.Clusters {
			if c, known := parsed.ClusterByName(f.Cluster); !known || c.Context != f.Context {
				t.Fatalf("%q is not in the file as %s:\n%s", f.Context, f.Cluster, p.Text)
			}
		}
		if again := Propose(newTestChoices(), slices.Clone(facts), slices.Clone(unreachable)); string(again.Text) != string(p.Text) {
			t.Fatal("the same facts give another file")
		}
	})
}

// Three of the five nodes are in one zone, and therefore so is a majority of each system range's voters.
func TestProposedGoalCountsSystemRanges(t *testing.T) {
	var facts []Facts
	for i, node := range []int{0, 0, 0, 1, 2} {
		facts = append(facts, newClusterFacts(fmt.Sprint("c", i), "east", func(f *Facts) { f.Nodes = f.Nodes[node : node+1] }))
	}
	proposal := Propose(newTestChoices(func(c *Choices) { c.Replicas = 1 }), facts, nil)
	topology, problems := load.Parse(proposal.Text, "")
	if len(problems.Errors()) > 0 || topology.Spec.Survive.Failure != regions.FailureNode {
		t.Errorf("proposed:\n%s\n%v", proposal.Text, problems)
	}
}
