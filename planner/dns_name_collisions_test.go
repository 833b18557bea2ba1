package planner_test

import (
	"fmt"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// withAdvertisedHosts sets each cluster's --advertise-host to hosts[fakeCluster], falling back to hosts[""].
func withAdvertisedHosts(in planner.Input, hosts map[string]string) planner.Input {
	for cluster, objects := range in.Desired {
		name, own := hosts[cluster]
		if !own {
			name = hosts[""]
		}
		for _, o := range objects {
			if o["kind"] != "StatefulSet" {
				continue
			}
			spec := o["spec"].(map[string]any)["template"].(map[string]any)["spec"].(map[string]any)
			spec["containers"].([]any)[0].(map[string]any)["command"] = []any{
				"/bin/sh", "-c", "exec cockroach start --join=a --advertise-host=" + name,
			}
		}
	}
	return in
}

// No replica joins a database under a hostname that resolves to another replica.
func TestHostnameCollisions(t *testing.T) {
	t.Parallel()
	const one, threeRegions = "us: use1*3", "us: use1*3; west: usw1*3; eu: euw1*3"
	const localName, zone = "$(hostname -f)", "$(hostname).%s.bank.example.com"
	unique := map[string]string{"use1": fmt.Sprintf(zone, "use1"), "usw1": fmt.Sprintf(zone, "usw1"), "euw1": fmt.Sprintf(zone, "euw1")}
	everywhere := func(name string) map[string]string { return map[string]string{"": name} }
	uniqueExcept := func(cluster, name string) map[string]string {
		out := map[string]string{cluster: name}
		for c, own := range unique {
			if c != cluster {
				out[c] = own
			}
		}
		return out
	}
	domains := func(t *regions.Topology) {
		for i, r := range t.Spec.Regions {
			t.Spec.Regions[i].Clusters[0].Domain = r.Name + ".example"
		}
	}
	for name, test := range map[string]struct {
		running, wanted string // current (empty: none) and desired layout
		names           map[string]string
		edit            func(*regions.Topology)
		refused         bool
		noted           bool
	}{
		"expanded from one cluster": {one, threeRegions, everywhere(localName), nil, true, false},
		"installed":                 {"", threeRegions, everywhere(localName), nil, true, false},
		"short names":               {one, threeRegions, everywhere("$(hostname)"), nil, true, false},
		"names in the DNS zone":     {one, threeRegions, unique, nil, false, false},
		"names in the DNS zone, except for running replicas": {one, threeRegions, uniqueExcept("use1", localName), nil, true, false},
		"the same name twice":                                {one, threeRegions, uniqueExcept("usw1", unique["euw1"]), nil, true, false},
		"distinct cluster domains":                           {one, threeRegions, everywhere(localName), domains, false, false},
		"a name known only inside the pod":                   {one, threeRegions, everywhere("$(cat /etc/name)"), nil, false, false},
		"all already running":                                {threeRegions, threeRegions, everywhere(localName), nil, false, true},
		"all already running, one added in two clusters": {
			threeRegions, "us: use1*3; west: usw1*4; eu: euw1*4", everywhere(localName), nil,
			true, true,
		},
		"all already running, one added in one cluster": {
			threeRegions, "us: use1*3; west: usw1*3; eu: euw1*4", everywhere(localName), nil, false, true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newFakeDeployment(t, mustParseTopology(t, "generic", test.wanted), "A")
			if test.running != "" {
				w = installedDeployment(t, mustParseTopology(t, "generic", test.running))
				w.topology = mustParseTopology(t, "generic", test.wanted)
				w.addMissingClusters()
			}
			if test.edit != nil {
				test.edit(w.topology)
			}
			in := withAdvertisedHosts(w.buildInput(), test.names)
			in.Offline = test.running == ""
			p := planner.Build(in)
			assert.Equal(t, slices.Contains(refusalCodes(p), "names-not-unique"), test.refused, "%+v", p.Refusals)
			clean := planner.Build(withAdvertisedHosts(w.buildInput(), everywhere("$(cat /etc/name)")))
			if test.running != "" {
				assert.Equal(t, len(p.Notes) > len(clean.Notes), test.noted, "%q", p.Notes)
			}
		})
	}
}

// A run crashed after creating the StatefulSet in a new cluster. No replica starts there while the running replicas advertise hostnames
// that would resolve to that cluster's pods.
func TestHostnamesChangeBeforeNewClusterStarts(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "generic", "us: use1*3"))
	w.topology = mustParseTopology(t, "generic", "us: use1*3; west: usw1*3")
	w.addMissingClusters()
	w.clusters["usw1"].statefulSets["bank"] = &fakeStatefulSet{
		partition: 3, image: w.image, current: w.image,
		history: []string{w.image}, pods: map[int]*fakePod{},
	}
	in := withAdvertisedHosts(w.buildInput(), map[string]string{
		"use1": "$(hostname).use1.bank.example.com", "usw1": "$(hostname).usw1.bank.example.com",
	})
	for _, o := range in.Observed {
		for i := range o.State.StatefulSets {
			o.State.StatefulSets[i].Service = "bank"
			for _, r := range o.State.StatefulSets[i].Revisions {
				containers := r.Template["spec"].(map[string]any)["containers"].([]any)
				containers[0].(map[string]any)["command"] = []any{
					"/bin/sh", "-c", "exec cockroach start --join=a --advertise-host=$(hostname -f)",
				}
			}
		}
	}
	started := 0
	for _, s := range planner.Build(in).Steps {
		if s.Kind == planner.KindScale {
			started++
			assert.Equal(t, s.Payload.Missing, false, "%s: %s", s.Summary, s.Why)
		}
	}
	assert.Equal(t, started, 3)
}
