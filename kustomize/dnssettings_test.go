package kustomize_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"quorate.dev/quorate/kustomize"
)

func TestDNSSettingsOfTheBase(t *testing.T) {
	const own = "[db.svc.corp.example, svc.corp.example]"
	const dnsPatch = "apiVersion: apps/v1\n    kind: StatefulSet\n    metadata: {name: db}\n    spec: {template: {spec: {dnsConfig: " +
		"{searches: " + own + "}}}}\n"
	cluster := []string{"db.svc.cluster.local", "svc.cluster.local", "cluster.local"}
	corp := []string{"db.svc.corp.example", "svc.corp.example"}
	tests := []struct {
		name, podSpec, kustomization string
		searches                     []string
		options                      string // name=value of the last option
	}{
		{"not set", "", "", cluster, "ndots=1"},
		{"another cluster domain", "dnsConfig: {searches: " + own + "}, ", "", corp, "ndots=1"},
		{"a domain to add", "dnsConfig: {searches: [corp.example]}, ", "", append(cluster[:3:3], "corp.example"), "ndots=1"},
		{"a list of its own", "dnsPolicy: None, dnsConfig: {searches: [corp.example]}, ", "", []string{"corp.example"}, "ndots=1"},
		{"options", "dnsConfig: {options: [{name: ndots, value: \"2\"}, {name: use-vc}]}, ", "", cluster, "use-vc=<nil>"},
		{"a patch", "", "patches:\n- patch: |-\n    " + dnsPatch, corp, "ndots=1"},
		{
			"operations", "dnsConfig: {searches: " + own + "}, ",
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
			top := generic()
			top.Spec.Regions[0].Clusters[0].DNSServers = []string{"10.0.0.53"}
			manifest := strings.Replace(strings.ReplaceAll(set+headless, "NAME", "db"), "spec: {containers",
				"spec: {"+test.podSpec+"containers", 1)
			base := fstest.MapFS{"kustomization.yaml": plain("resources: [db.yaml]\n" + test.kustomization), "db.yaml": plain(manifest)}
			if strings.Contains(test.name, "component") {
				base["clusters/c/kustomization.yaml"] = plain("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: " +
					"Component\npatches:\n- patch: |-\n    " + dnsPatch)
				base["clusters/d/kustomization.yaml"] = plain("apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: " +
					"Component\npatches:\n- patch: |-\n    " + strings.ReplaceAll(dnsPatch, "corp", "d"))
			}
			r, err := kustomize.Render(top, profile(t, top), base)
			if err != nil {
				t.Fatal(err)
			}
			pod := at(object(t, mustBuild(t, r, "overlays/c"), "StatefulSet", "db"), "spec", "template", "spec")
			want(t, "policy", at(pod, "dnsPolicy"), "None")
			want(t, "name servers", texts(at(pod, "dnsConfig", "nameservers")), []string{"10.0.0.53"})
			want(t, "search list", texts(at(pod, "dnsConfig", "searches")), test.searches)
			options := at(pod, "dnsConfig", "options").([]any)
			name, value, _ := strings.Cut(test.options, "=")
			want(t, "last option", at(options[len(options)-1], "name"), name)
			if value != "<nil>" {
				want(t, "its value", at(options[len(options)-1], "value"), value)
			}
		})
	}
}
