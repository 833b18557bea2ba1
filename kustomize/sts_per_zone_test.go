package kustomize_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// Each zone's StatefulSet selects its own pods, is pinned to the zone's nodes and passes the zone to the database. The Services and the
// PodDisruptionBudget cover all zones.
func TestStatefulSetPerZone(t *testing.T) {
	for name, pools := range map[string][]string{
		"perzone":         {"usw1", "bank-us-west1-a*2", "bank-us-west1-b*1", "bank-us-west1-c*1"},
		"perzone-members": {"no1", "kv-north-a*1", "kv-north-b*1"},
	} {
		t.Run(name, func(t *testing.T) {
			top := mustParseTopology(t, name)
			cluster, _ := top.ClusterByName(pools[0])
			objects := renderAndBuild(t, top, cluster.Name)
			if err := kustomize.CheckPools(top, mustLoadProfile(t, top), cluster, objects); err != nil {
				t.Error(err)
			}
			var got []string
			for _, o := range objects {
				if o["kind"] == "StatefulSet" {
					assertZoneStatefulSet(t, top, cluster, objects, o)
					got = append(got, fmt.Sprintf("%s*%d", valueAt(o, "metadata", "name"), valueAt(o, "spec", "replicas")))
				}
			}
			if slices.Sort(got); !slices.Equal(got, pools[1:]) {
				t.Errorf("StatefulSets %v, want %v", got, pools[1:])
			}
		})
	}
}

func assertZoneStatefulSet(t *testing.T, top *regions.Topology, cluster regions.Cluster, objects []map[string]any, sts map[string]any) {
	t.Helper()
	name := valueAt(sts, "metadata", "name").(string)
	zone := strings.TrimPrefix(name, top.Metadata.Name+"-")
	labels := valueAt(sts, "spec", "template", "metadata", "labels").(map[string]any)
	assertEqual(t, "label of "+name, labels["quorate.dev/zone"], zone)
	for key, value := range valueAt(sts, "spec", "selector", "matchLabels").(map[string]any) {
		assertEqual(t, "selected label "+key, labels[key], value)
	}
	assertEqual(t, "selected zone", valueAt(sts, "spec", "selector", "matchLabels", "quorate.dev/zone"), zone)
	assertEqual(t, "governing Service", valueAt(sts, "spec", "serviceName"), top.Metadata.Name)
	pod := valueAt(sts, "spec", "template", "spec")
	terms := valueAt(pod, "affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms")
	assertEqual(t, "node affinity", firstItemAt(terms, "matchExpressions"), []any{map[string]any{
		"key": "topology.kubernetes.io/zone", "operator": "In", "values": []any{zone},
	}})
	antiAffinity := valueAt(pod, "affinity", "podAntiAffinity", "requiredDuringSchedulingIgnoredDuringExecution")
	assertEqual(t, "spread", valueAt(pod, "topologySpreadConstraints"), nil)
	for what, selector := range map[string]any{
		"headless Service": valueAt(mustFindObject(t, objects, "Service", top.Metadata.Name), "spec", "selector"),
		"public Service":   valueAt(mustFindObject(t, objects, "Service", top.Metadata.Name+"-public"), "spec", "selector"),
		"budget": valueAt(mustFindObject(t, objects, "PodDisruptionBudget", top.Metadata.Name), "spec", "selector",
			"matchLabels"),
		"anti-affinity": firstItemAt(antiAffinity, "labelSelector", "matchLabels"),
	} {
		all, _ := selector.(map[string]any)
		if len(all) == 0 || all["quorate.dev/zone"] != nil {
			t.Errorf("the %s selects %v, not the pods of all zones", what, selector)
		}
	}
	if top.Spec.Profile != "cockroachdb" {
		return
	}
	args := toStringSlice(firstItemAt(valueAt(pod, "containers"), "args"))
	if locality := "--locality=region=" + top.RegionOf(cluster.Name) + ",zone=" + zone; !slices.Contains(args, locality) {
		t.Errorf("%s is started with %v", name, args)
	}
	if env := fmt.Sprint(firstItemAt(valueAt(pod, "containers"), "env")); strings.Contains(env, "ZONE") {
		t.Errorf("%s has a variable for the zone: %s", name, env)
	}
}

func TestMemberListUsesPerZonePodNames(t *testing.T) {
	top := mustParseTopology(t, "perzone-members")
	objects := renderAndBuild(t, top, "ea1")
	list, found := mustLoadProfile(t, top).Members.InitialMembers(valueAt(mustFindObject(t, objects, "StatefulSet", "kv-east-a"),
		"spec", "template").(map[string]any))
	if !found || len(list) != 5 || list[0] != "kv-east-a-0.ea1=http://kv-east-a-0.ea1.kv.db.example.com:2380" {
		t.Errorf("members %v", list)
	}
}

func TestPerZoneScaleUpChangesOneStatefulSet(t *testing.T) {
	before := renderAndBuild(t, mustParseTopology(t, "perzone"), "use1")
	scaledUp := mustParseTopology(t, "perzone")
	scaledUp.Spec.Regions[0].Clusters[0].Replicas = 4
	after := renderAndBuild(t, scaledUp, "use1")
	sts := mustFindObject(t, after, "StatefulSet", "bank-us-east1-b")
	assertEqual(t, "replicas", valueAt(sts, "spec", "replicas"), int64(2))
	sts["spec"].(map[string]any)["replicas"] = int64(1)
	if !reflect.DeepEqual(before, after) {
		t.Errorf("something other than replicas changed:\n%v\n%v", before, after)
	}
}

func TestDNSServerWatchesPerZoneStatefulSets(t *testing.T) {
	top := mustParseTopology(t, "inside")
	top.Spec.Locality.Zone = "statefulSetPerZone"
	for i := range top.Spec.Regions {
		for j := range top.Spec.Regions[i].Clusters {
			top.Spec.Regions[i].Clusters[j].Zones = []string{"north", "south"}
		}
	}
	for _, cluster := range top.OrderedClusters() {
		if err := kustomize.CheckPools(top, mustLoadProfile(t, top), cluster, renderAndBuild(t, top, cluster.Name)); err != nil {
			t.Errorf("%s: %v", cluster.Name, err)
		}
	}
}
