package kustomize_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"quorate.dev/quorate/kustomize"
)

func TestBaseDNSSearchesAndOptionsArePreserved(t *testing.T) {
	const customSearches = "[db.svc.corp.example, svc.corp.example]"
	const dnsPatch = "apiVersion: apps/v1\n    kind: StatefulSet\n    metadata: {name: db}\n    spec: {template: {spec: {dnsConfig: " +
		"{searches: " + customSearches + "}}}}\n"
	cluster := []string{"db.svc.cluster.local", "svc.cluster.local", "cluster.local"}
	corp := []string{"db.svc.corp.example", "svc.corp.example"}
	tests := []struct {
		name, podSpec, kustomization string
		searches                     []string
		options                      string // name=value of the last option
	}{
		{"not set", "", "", cluster, "ndots=1"},
		{"another cluster domain", "dnsConfig: {searches: " + customSearches + "}, ", "", corp, "ndots=1"},
		{"a domain to add", "dnsConfig: {searches: [corp.example]}, ", "", append(cluster[:3:3], "corp.example"), "ndots=1"},
		{"a list of its own", "dnsPolicy: None, dnsConfig: {searches: [corp.example]}, ", "", []string{"corp.example"}, "ndots=1"},
		{"options", "dnsConfig: {options: [{name: ndots, value: \"2\"}, {name: use-vc}]}, ", "", cluster, "use-vc=<nil>"},
		{"a patch", "", "patches:\n- patch: |-\n    " + dnsPatch, corp, "ndots=1"},
		{
			"operations", "dnsConfig: {searches: " + customSearches + "}, ",
			"patches:\n- target: {kind: StatefulSet}\n  patch: '[{\"op\": \"add\", \"path\": " +
				"\"/spec/template/spec/dnsConfig/searches/-\", \"value\": \"x.example\"}]'\n", append(corp[:2:2], "x.example"), "ndots=1",
		},
		{
			"a patch of another set", "", "patches:\n- target: {kind: StatefulSet, name: other}\n  patch: |-\n    " + dnsPatch, cluster,
			"ndots=1",
		},
		{"the cluster's own component", "", "", corp, "ndots=1"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			top := genericTopology()
			top.Spec.Regions[0].Clusters[0].DNSServers = []string{"10.0.0.53"}
			manifest := strings.Replace(strings.ReplaceAll(statefulSetYAML+headlessServiceYAML, "NAME", "db"), "spec: {containers",
				"spec: {"+test.podSpec+"containers", 1)
			base := fstest.MapFS{
				"kustomization.yaml": textFile("resources: [db.yaml]\n" + test.kustomization),
				"db.yaml":            textFile(manifest),
			}
			if strings.Contains(test.name, "component") {
				base["clusters/c/kustomization.yaml"] = textFile("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: " +
					"Component\npatches:\n- patch: |-\n    " + dnsPatch)
				base["clusters/d/kustomization.yaml"] = textFile("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: " +
					"Component\npatches:\n- patch: |-\n    " + strings.ReplaceAll(dnsPatch, "corp", "d"))
			}
			r, err := kustomize.Render(top, mustLoadProfile(t, top), base)
			if err != nil {
				t.Fatal(err)
			}
			pod := valueAt(mustFindObject(t, mustBuildObjects(t, r, "overlays/c"), "StatefulSet", "db"), "spec", "template", "spec")
			assertEqual(t, "policy", valueAt(pod, "dnsPolicy"), "None")
			assertEqual(t, "name servers", toStringSlice(valueAt(pod, "dnsConfig", "nameservers")), []string{"10.0.0.53"})
			assertEqual(t, "search list", toStringSlice(valueAt(pod, "dnsConfig", "searches")), test.searches)
			options := valueAt(pod, "dnsConfig", "options").([]any)
			name, value, _ := strings.Cut(test.options, "=")
			assertEqual(t, "last option", valueAt(options[len(options)-1], "name"), name)
			if value != "<nil>" {
				assertEqual(t, "its value", valueAt(options[len(options)-1], "value"), value)
			}
		})
	}
}
