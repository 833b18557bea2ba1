package kustomize_test

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
	"pgregory.net/rapid"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions"
)

func TestSeedListIsIdenticalInAllClusters(t *testing.T) {
	join := "--join=join-0.bank.db.example.com:26257,join-1.bank.db.example.com:26257,join-2.bank.db.example.com:26257," +
		"join-3.bank.db.example.com:26257,join-4.bank.db.example.com:26257"
	for _, cluster := range []string{"use1", "usw1", "euw1"} {
		sts := mustFindObject(t, renderAndBuild(t, mustParseTopology(t, "three"), cluster), "StatefulSet", "bank")
		command := toStringSlice(firstItemAt(valueAt(sts, "spec", "template", "spec", "containers"), "command"))
		if !slices.Contains(command, join) {
			t.Errorf("%s: %s does not have %s", cluster, command, join)
		}
	}
}

func TestDNSConfigIsSetOnlyWithDNSServers(t *testing.T) {
	top := mustParseTopology(t, "three")
	pod := valueAt(mustFindObject(t, renderAndBuild(t, top, "use1"), "StatefulSet", "bank"), "spec", "template", "spec")
	assertEqual(t, "dnsPolicy", valueAt(pod, "dnsPolicy"), "None")
	assertEqual(t, "nameservers", valueAt(pod, "dnsConfig", "nameservers"), []any{"10.96.0.53"})
	pod = valueAt(mustFindObject(t, renderAndBuild(t, top, "usw1"), "StatefulSet", "bank"), "spec", "template", "spec")
	assertEqual(t, "dnsPolicy", valueAt(pod, "dnsPolicy"), nil)
	assertEqual(t, "dnsConfig", valueAt(pod, "dnsConfig"), nil)
}

// Pods that query the topology's DNS server directly must still resolve cluster-local names.
func TestDNSSearchesUseClusterDomain(t *testing.T) {
	for _, name := range []string{"three", "streams", "members"} {
		top := mustParseTopology(t, name)
		c := &top.Spec.Regions[0].Clusters[0]
		c.DNSServers = []string{"10.96.0.53"}
		for domain, searched := range map[string]string{"": "cluster.local", "k8s.corp.example": "k8s.corp.example"} {
			c.Domain = domain
			pod := valueAt(mustFindObject(t, renderAndBuild(t, top, c.Name), "StatefulSet", top.Pools(*c)[0].Name), "spec", "template",
				"spec")
			assertEqual(t, name+" searches", valueAt(pod, "dnsConfig", "searches"),
				[]any{c.Namespace + ".svc." + searched, "svc." + searched, searched})
		}
	}
}

func TestLocalityWithoutZones(t *testing.T) {
	sts := mustFindObject(t, renderAndBuild(t, mustParseTopology(t, "one"), "one"), "StatefulSet", "shop")
	pod := valueAt(sts, "spec", "template", "spec")
	assertEqual(t, "locality", toStringSlice(firstItemAt(valueAt(pod, "containers"), "args"))[1], "--locality=region=home")
	assertEqual(t, "spread", firstItemAt(valueAt(pod, "topologySpreadConstraints"), "whenUnsatisfiable"), "ScheduleAnyway")
	if env, _ := json.Marshal(firstItemAt(valueAt(pod, "containers"), "env")); strings.Contains(string(env), "ZONE") {
		t.Errorf("a zone is read: %s", env)
	}
	limits := firstItemAt(valueAt(pod, "containers"), "resources", "limits")
	assertEqual(t, "limits, of which only requests were given", limits, map[string]any{"cpu": "2", "memory": "8Gi"})
}

func TestObjectsUseClusterNamespace(t *testing.T) {
	for _, o := range renderAndBuild(t, mustParseTopology(t, "three"), "euw1") {
		if o["kind"] == "Namespace" {
			assertEqual(t, "Namespace", valueAt(o, "metadata", "name"), "bank-eu")
			continue
		}
		assertEqual(t, o["kind"].(string), valueAt(o, "metadata", "namespace"), "bank-eu")
	}
}

func TestScalingAndAddingRegionRestartNoPods(t *testing.T) {
	before := renderAndBuild(t, mustParseTopology(t, "three"), "use1")
	scaledUp := mustParseTopology(t, "three")
	scaledUp.Spec.Regions[0].Clusters[0].Replicas = 7
	scaledUp.Spec.Regions = append(scaledUp.Spec.Regions, regions.Region{Name: "asia-east1", Clusters: []regions.Cluster{
		{Name: "ase1", Context: "ase1", Namespace: "bank", Replicas: 3, Zones: []string{"asia-east1-a"}},
	}})
	after := renderAndBuild(t, scaledUp, "use1")
	assertEqual(t, "replicas", valueAt(mustFindObject(t, after, "StatefulSet", "bank"), "spec", "replicas"), int64(7))
	mustFindObject(t, after, "StatefulSet", "bank")["spec"].(map[string]any)["replicas"] = int64(3)
	if !reflect.DeepEqual(before, after) {
		t.Errorf("something other than replicas changed:\n%v\n%v", before, after)
	}
}

// topologyWithNames uses the given names wherever possible.
func topologyWithNames(name, label, quantity string) *regions.Topology {
	return &regions.Topology{Metadata: regions.Metadata{Name: name}, Spec: regions.Spec{
		Profile: "cockroachdb", Image: "cockroach:1.0", TLS: regions.TLS{Mode: "disabled"}, Locality: regions.Locality{Zone: "podLabel"},
		Storage: regions.Storage{Size: quantity, ClassName: label}, DNS: regions.DNS{Zone: "example.com."},
		Resources: regions.Resources{Requests: map[string]string{"cpu": quantity, "memory": "1"}},
		Regions:   []regions.Region{{Name: label, Clusters: []regions.Cluster{{Name: label, Namespace: label, Replicas: 3}}}},
	}}
}

// assertNamesAreStrings checks the objects of a topology from topologyWithNames.
func assertNamesAreStrings(t rapid.TB, objects []map[string]any, name, label, quantity string) {
	t.Helper()
	for _, o := range objects {
		if ns := valueAt(o, "metadata", "namespace"); o["kind"] == "Namespace" && valueAt(o, "metadata", "name") != label ||
			ns != nil && ns != label {
			t.Errorf("%s %v is in namespace %#v, want %q", o["kind"], valueAt(o, "metadata", "name"), ns, label)
		}
		if o["kind"] != "StatefulSet" {
			continue
		}
		container := valueAt(o, "spec", "template", "spec", "containers").([]any)[0]
		pvc := valueAt(o, "spec", "volumeClaimTemplates").([]any)[0]
		for what, pair := range map[string][2]any{
			"name":       {valueAt(o, "metadata", "name"), name},
			"service":    {valueAt(o, "spec", "serviceName"), name},
			"label":      {valueAt(o, "metadata", "labels", "app.kubernetes.io/instance"), name},
			"class":      {valueAt(pvc, "spec", "storageClassName"), label},
			"size":       {valueAt(pvc, "spec", "resources", "requests", "storage"), quantity},
			"cpu":        {valueAt(container, "resources", "limits", "cpu"), quantity},
			"memory":     {valueAt(container, "resources", "requests", "memory"), "1"},
			"advertised": {toStringSlice(valueAt(container, "args"))[0], "--advertise-host=$(POD_NAME)." + label + ".example.com"},
			"locality":   {toStringSlice(valueAt(container, "args"))[1], "--locality=region=" + label + ",zone=$(ZONE)"},
		} {
			if pair[0] != pair[1] {
				t.Errorf("%s is %#v, want %#v", what, pair[0], pair[1])
			}
		}
	}
}

func TestYAMLAmbiguousNamesStayStrings(t *testing.T) {
	p := mustLoadProfile(t, mustParseTopology(t, "three"))
	for i, label := range []string{
		"1", "0", "1e3", "0x10", "0o7", "0b1", "0123", "1-0e5", "2025-01-01", "on", "off", "no", "y", "null", "true", "nan", "inf",
	} {
		name := []string{"on", "null", "true", "e1"}[i%4]
		r, err := kustomize.Render(topologyWithNames(name, label, "1e3"), p, nil)
		if err != nil {
			t.Fatal(err)
		}
		objects := mustBuildObjects(t, r, r.Overlays[0].Dir)
		mustFindObject(t, objects, "StatefulSet", name)
		mustFindObject(t, objects, "Namespace", label)
		assertNamesAreStrings(t, objects, name, label, "1e3")
	}
}

// The test merges the StatefulSet patch itself, because running kustomize for every case would be slow.
func TestRandomNamesStayStrings(t *testing.T) {
	p := mustLoadProfile(t, mustParseTopology(t, "three"))
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringMatching(`[a-z]([a-z0-9-]{0,20}[a-z0-9])?`).Draw(t, "name")
		label := rapid.StringMatching(`[a-z0-9]([a-z0-9-]{0,20}[a-z0-9])?`).Draw(t, "label")
		quantity := resource.NewMilliQuantity(rapid.Int64Range(1, 64000).Draw(t, "quantity"), resource.DecimalSI).String()
		r, err := kustomize.Render(topologyWithNames(name, label, quantity), p, nil)
		if err != nil {
			t.Fatal(err)
		}
		read := func(file string) map[string]any {
			objects, err := build.Objects(r.Files[file])
			if err != nil || len(objects) != 1 {
				t.Fatalf("%s: %v, %v", file, objects, err)
			}
			return objects[0]
		}
		sts, patch := read("base/statefulset.yaml"), read(r.Overlays[0].Dir+"/statefulset.yaml")
		container := valueAt(sts, "spec", "template", "spec", "containers").([]any)[0].(map[string]any)
		container["args"] = firstItemAt(valueAt(patch, "spec", "template", "spec", "containers"), "args")
		assertNamesAreStrings(t, []map[string]any{sts, read(r.Overlays[0].Dir + "/namespace.yaml")}, name, label, quantity)
	})
}
