package kustomize_test

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const testDNSServerName = "quorate-dns-on"

// The overlay's output contains that of the DNS server's directory, byte for byte.
func TestOverlayIncludesDNSServer(t *testing.T) {
	r := mustRender(t, mustParseTopology(t, "inside"))
	for _, o := range r.Overlays {
		all, err := build.Build(r.Files, o.Dir)
		if err != nil {
			t.Fatal(err)
		}
		alone, err := build.Build(r.Files, o.NameServerDir())
		if err != nil {
			t.Fatal(err)
		}
		documents := strings.Split(string(alone), "---\n")
		if len(documents) != 11 {
			t.Errorf("%s: %d objects", o.Cluster, len(documents))
		}
		for _, document := range documents {
			if !slices.Contains(strings.Split(string(all), "---\n"), document) {
				t.Errorf("%s: the overlay does not have\n%s", o.Cluster, document)
			}
		}
	}
	for _, name := range []string{"one", "three", "streams"} {
		for file := range mustRender(t, mustParseTopology(t, name)).Files {
			if strings.Contains(file, "authority") {
				t.Errorf("%s has no in-cluster DNS server, but has %s", name, file)
			}
		}
	}
}

// buildDNSServerObjects returns the built objects of one cluster's DNS server, by kind.
func buildDNSServerObjects(t testing.TB, top *regions.Topology, cluster string) map[string]map[string]any {
	t.Helper()
	out := map[string]map[string]any{}
	for _, o := range renderAndBuild(t, top, cluster) {
		if valueAt(o, "metadata", "labels", "app.kubernetes.io/component") == regions.DNSServerComponent {
			key := o["kind"].(string)
			if valueAt(o, "metadata", "name") == regions.DNSServerPodAccount(top.Metadata.Name) {
				key = "the pods' " + key
			}
			out[key] = o
		}
	}
	return out
}

func TestDNSServerObjectNamesAndLabels(t *testing.T) {
	objects := buildDNSServerObjects(t, mustParseTopology(t, "inside"), "osl1")
	for _, kind := range []string{
		"ConfigMap", "Deployment", "NetworkPolicy", "PodDisruptionBudget", "Role", "RoleBinding", "Service", "ServiceAccount",
	} {
		o := objects[kind]
		assertEqual(t, kind+" name", valueAt(o, "metadata", "name"), testDNSServerName)
		assertEqual(t, kind+" namespace", valueAt(o, "metadata", "namespace"), "0x10")
		assertEqual(t, kind+" labels", valueAt(o, "metadata", "labels"), map[string]any{
			"app.kubernetes.io/name": "quorate-dns", "app.kubernetes.io/instance": "on",
			"app.kubernetes.io/component": "dns-authority", "app.kubernetes.io/managed-by": "quorate",
		})
	}
	service := objects["Service"]
	assertEqual(t, "clusterIP", valueAt(service, "spec", "clusterIP"), "10.97.0.53")
	assertEqual(t, "clusterIPs", valueAt(service, "spec", "clusterIPs"), []any{"10.97.0.53", "fd00:97::53"})
	assertEqual(t, "families", valueAt(service, "spec", "ipFamilies"), []any{"IPv4", "IPv6"})
	assertEqual(t, "policy", valueAt(service, "spec", "ipFamilyPolicy"), "RequireDualStack")
	assertEqual(t, "selector", valueAt(service, "spec", "selector"), valueAt(objects["Deployment"], "spec", "selector", "matchLabels"))
	assertEqual(t, "PodDisruptionBudget selector", valueAt(objects["PodDisruptionBudget"], "spec", "selector"),
		valueAt(objects["Deployment"], "spec",
			"selector"))
	watcher := map[string]any{"kind": "ServiceAccount", "name": testDNSServerName, "namespace": "0x10"}
	pods := map[string]any{"kind": "ServiceAccount", "name": testDNSServerName + "-pod", "namespace": "0x10"}
	assertEqual(t, "watcher subject", valueAt(objects["RoleBinding"], "subjects"), []any{watcher, pods})
	assertEqual(t, "token keeper subject", valueAt(objects["the pods' RoleBinding"], "subjects"), []any{pods})
	assertEqual(t, "role reference", valueAt(objects["the pods' RoleBinding"], "roleRef", "name"), testDNSServerName+"-pod")
	assertEqual(t, "the pods' ServiceAccount", valueAt(objects["Deployment"], "spec", "template", "spec", "serviceAccountName"),
		testDNSServerName+"-pod")
}

// The DNS server can only read EndpointSlices and the state ConfigMap, and renew its own tokens. The token that leaves the cluster has no
// access to Secrets.
func TestDNSServerRBACIsMinimal(t *testing.T) {
	reading := []any{"get", "list", "watch"}
	assertEqual(t, "rules", valueAt(buildDNSServerObjects(t, mustParseTopology(t, "inside"), "par1")["Role"], "rules"), []any{
		map[string]any{"apiGroups": []any{"discovery.k8s.io"}, "resources": []any{"endpointslices"}, "verbs": reading},
		map[string]any{
			"apiGroups": []any{""}, "resources": []any{"configmaps"}, "resourceNames": []any{regions.StateConfigMapName("on")},
			"verbs": reading,
		},
		map[string]any{
			"apiGroups": []any{""}, "resources": []any{"serviceaccounts/token"}, "resourceNames": []any{testDNSServerName},
			"verbs": []any{"create"},
		},
	})
	assertEqual(t, "the pods' rules", valueAt(buildDNSServerObjects(t, mustParseTopology(t, "inside"), "par1")["the pods' Role"],
		"rules"), []any{
		map[string]any{
			"apiGroups": []any{""}, "resources": []any{"secrets"}, "resourceNames": []any{regions.CredentialsSecretName("on")},
			"verbs": []any{"get", "patch"},
		},
	})
}

func TestDNSServerPodsAreUnprivileged(t *testing.T) {
	pod := valueAt(buildDNSServerObjects(t, mustParseTopology(t, "inside"), "par1")["Deployment"], "spec", "template", "spec")
	assertEqual(t, "token", valueAt(pod, "automountServiceAccountToken"), false)
	assertEqual(t, "DNS", valueAt(pod, "dnsPolicy"), "ClusterFirst")
	assertEqual(t, "user", valueAt(pod, "securityContext", "runAsUser"), int64(65532))
	assertEqual(t, "not root", valueAt(pod, "securityContext", "runAsNonRoot"), true)
	assertEqual(t, "seccomp", valueAt(pod, "securityContext", "seccompProfile", "type"), "RuntimeDefault")
	mounts := map[string][]string{}
	for _, c := range valueAt(pod, "containers").([]any) {
		name := valueAt(c, "name").(string)
		assertEqual(t, name+" root", valueAt(c, "securityContext", "readOnlyRootFilesystem"), true)
		assertEqual(t, name+" escalation", valueAt(c, "securityContext", "allowPrivilegeEscalation"), false)
		assertEqual(t, name+" capabilities", valueAt(c, "securityContext", "capabilities", "drop"), []any{"ALL"})
		for _, m := range valueAt(c, "volumeMounts").([]any) {
			mounts[name] = append(mounts[name], valueAt(m, "name").(string))
			if valueAt(m, "name") == "state" {
				assertEqual(t, "state path", valueAt(m, "mountPath"), "/var/lib/quorate")
				continue
			}
			assertEqual(t, name+" mount", valueAt(m, "readOnly"), true)
		}
	}
	assertEqual(t, "mounts", mounts, map[string][]string{
		"quorate": {"topology", "credentials", "account", "state"},
		"coredns": {"corefile"},
	})
	for _, v := range valueAt(pod, "volumes").([]any) {
		if valueAt(v, "name") == "credentials" {
			assertEqual(t, "credentials", valueAt(v, "secret", "secretName"), regions.CredentialsSecretName("on"))
			assertEqual(t, "optional", valueAt(v, "secret", "optional"), true)
		}
		if valueAt(v, "name") == "state" {
			assertEqual(t, "the state's volume", valueAt(v, "emptyDir"), map[string]any{"sizeLimit": "64Mi"})
		}
	}
	arguments := valueAt(valueAt(pod, "containers").([]any)[0], "args").([]any)
	if !slices.Contains(arguments, any("--state=/var/lib/quorate/state.json")) {
		t.Errorf("the state is not persisted: %v", arguments)
	}
}

func TestTopologyRoundTripsThroughConfigMap(t *testing.T) {
	top := mustParseTopology(t, "inside")
	for _, cluster := range []string{"par1", "osl1"} {
		text, _ := valueAt(buildDNSServerObjects(t, top, cluster)["ConfigMap"], "data", "topology.yaml").(string)
		again, problems := load.Parse([]byte(text), "topology.yaml")
		if len(problems.Errors()) > 0 || !reflect.DeepEqual(again, top) {
			t.Errorf("%s: %v\n%s", cluster, problems, text)
		}
	}
}

func TestPreStopHookFollowsMinKubernetesVersion(t *testing.T) {
	for version, want := range map[string]bool{"": false, "v1.30": false, "v1.29": true, "1.29": true} {
		top := mustParseTopology(t, "inside")
		top.Spec.MinKubernetesVersion = version
		objects := fmt.Sprint(buildDNSServerObjects(t, top, "par1"))
		if strings.Contains(objects, "helper sleep 8s]") != want || strings.Contains(objects, "sleep:map[seconds:8]") == want ||
			strings.Contains(objects, "minKubernetesVersion") { // an older DNS server would reject the field
			t.Errorf("%q: %s", version, objects)
		}
	}
}

func TestHelperImageChangesNoDNSServerObject(t *testing.T) {
	top := mustParseTopology(t, "inside")
	before := buildDNSServerObjects(t, top, "par1")
	top.Spec.HelperImage = "example.com/quorate:v2"
	if !reflect.DeepEqual(buildDNSServerObjects(t, top, "par1"), before) || top.HelperImage() != "example.com/quorate:v2" {
		t.Error("spec.helperImage changed an object, or was lost")
	}
}

func TestDNSServerRestartsOnlyForDNSChanges(t *testing.T) {
	template := func(change func(*regions.Topology)) any {
		top := mustParseTopology(t, "inside")
		change(top)
		return valueAt(buildDNSServerObjects(t, top, "par1")["Deployment"], "spec", "template")
	}
	before := template(func(*regions.Topology) {})
	for name, change := range map[string]func(*regions.Topology){
		"another image":   func(top *regions.Topology) { top.Spec.Image = "cockroachdb/cockroach:v25.4.2" },
		"another pace":    func(top *regions.Topology) { top.Spec.Rollout.Soak = "1m" },
		"another context": func(top *regions.Topology) { top.Spec.Regions[1].Clusters[0].Context = "elsewhere" },
	} {
		if !reflect.DeepEqual(template(change), before) {
			t.Errorf("%s restarts it", name)
		}
	}
	for name, change := range map[string]func(*regions.Topology){
		"a replica more":    func(top *regions.Topology) { top.Spec.Regions[1].Clusters[0].Replicas++ },
		"another range":     func(top *regions.Topology) { top.Spec.Regions[0].Clusters[0].PodCIDRs = []string{"10.9.0.0/16"} },
		"another TTL":       func(top *regions.Topology) { top.Spec.DNS.TTL = "11s" },
		"another namespace": func(top *regions.Topology) { top.Spec.Regions[1].Clusters[0].Namespace = "other" },
		"another forwarder": func(top *regions.Topology) { top.InClusterDNSServer().Forwarder = "coredns:v1.16.0" },
	} {
		if reflect.DeepEqual(template(change), before) {
			t.Errorf("%s does not restart it", name)
		}
	}
}

func TestPodsUseDNSServerUnlessStubDomain(t *testing.T) {
	for _, name := range []string{"inside", "streams"} {
		top := mustParseTopology(t, name)
		top.Spec.DNS.Publish = mustParseTopology(t, "inside").Spec.DNS.Publish
		for i := range top.Spec.Regions {
			c := &top.Spec.Regions[i].Clusters[0]
			c.DNSServers, c.PodCIDRs = []string{"10.96.0.53"}, []string{"10.1.0.0/16"}
		}
		c := top.Spec.Regions[0].Clusters[0]
		for _, podDNS := range []string{"dnsConfig", "stubDomain"} {
			top.InClusterDNSServer().PodDNS = podDNS
			objects := renderAndBuild(t, top, c.Name)
			for _, pool := range top.Pools(c) {
				pod := valueAt(mustFindObject(t, objects, "StatefulSet", pool.Name), "spec", "template", "spec")
				policy, servers := any("None"), any([]any{"10.96.0.53"})
				if podDNS == "stubDomain" {
					policy, servers = nil, nil
				}
				assertEqual(t, pool.Name+" policy", valueAt(pod, "dnsPolicy"), policy)
				assertEqual(t, pool.Name+" servers", valueAt(pod, "dnsConfig", "nameservers"), servers)
			}
			assertEqual(t, "address", valueAt(mustFindObject(t, objects, "Service", "quorate-dns-"+top.Metadata.Name), "spec",
				"clusterIP"), "10.96.0.53")
		}
	}
}

func TestDNSServerWatchesGoverningServices(t *testing.T) {
	base := func(manifests string, extra string) fstest.MapFS {
		return fstest.MapFS{"kustomization.yaml": textFile("resources: [db.yaml]\n" + extra), "db.yaml": textFile(manifests)}
	}
	service := "---\napiVersion: v1\nkind: Service\nmetadata: {name: db}\nspec: {clusterIP: None, selector: {app: db}}\n"
	baseYAML := strings.ReplaceAll(statefulSetYAML, "NAME", "db") + service
	tests := []struct {
		name    string
		base    fstest.MapFS
		pool    string
		service string // the watched Service; empty if the base is rejected
	}{
		{"plain", base(baseYAML, ""), "db", "db=db"},
		{"renamed", base(baseYAML, "namePrefix: my-\nnameSuffix: -x\n"), "my-db-x", "my-db-x=my-db-x"},
		{"none", base(strings.Replace(baseYAML, "  serviceName: db\n", "", 1), ""), "db", ""},
		{
			"by a patch", base(baseYAML+strings.ReplaceAll(service, "name: db", "name: other"),
				"patches: [{target: {kind: StatefulSet}, patch: '[{\"op\": \"replace\", \"path\": \"/spec/serviceName\", \"value\": "+
					"\"other\"}]'}]"), "db", "",
		},
		{"no settings", base(baseYAML, ""), "", ""},
	}
	var output strings.Builder
	for _, test := range tests {
		top := genericTopology()
		top.Spec.DNS.Publish = mustParseTopology(t, "inside").Spec.DNS.Publish
		c := &top.Spec.Regions[0].Clusters[0]
		c.Pools = map[string]int{"db": 2}
		if test.pool != "" {
			c.Pools = map[string]int{test.pool: 2}
			c.DNSServers, c.PodCIDRs = []string{"10.96.0.53"}, []string{"10.1.0.0/16"}
		}
		r, err := kustomize.Render(top, mustLoadProfile(t, top), test.base)
		if err == nil {
			err = kustomize.CheckPools(top, mustLoadProfile(t, top), *c, mustBuildObjects(t, r, "overlays/c"))
		}
		if test.service == "" {
			fmt.Fprintf(&output, "%s: %s\n", test.name, compactErrorText(err))
			continue
		}
		if deployment := r.Files["overlays/c/authority/deployment.yaml"]; err != nil ||
			!bytes.Contains(deployment, []byte("- --service="+test.service+"\n")) {
			t.Errorf("%s: %v, no %s in\n%s", test.name, err, test.service, deployment)
		}
	}
	golden.Assert(t, output.String(), "errors-governing-services.golden")
}

func TestForwarderLimits(t *testing.T) {
	for value, want := range map[string]int{"": 2, regions.ForwarderLimitsDisabled: 0, regions.ForwarderLimitsEnabled: 2} {
		top := mustParseTopology(t, "inside")
		top.InClusterDNSServer().ForwarderLimits = value
		for _, o := range mustRender(t, top).Overlays {
			corefile := string(mustRender(t, top).Files[o.NameServerDir()+"/Corefile"])
			if got := strings.Count(corefile, "\n    shed\n"); got != want || strings.Count(corefile, "max_concurrent 1000") != 1+want/2 {
				t.Errorf("forwarderLimits %q in %s:\n%s", value, o.Cluster, corefile)
			}
		}
	}
}

func TestDefaultForwarderLimitsNameNoMissingPlugin(t *testing.T) {
	for _, tag := range []string{"v1.12.1", "stable"} {
		top := mustParseTopology(t, "inside")
		top.InClusterDNSServer().Forwarder = "example.com/forwarder:" + tag
		r := mustRender(t, top)
		corefile := string(r.Files[r.Overlays[0].NameServerDir()+"/Corefile"])
		if strings.Contains(corefile, "shed") || strings.Count(corefile, "max_concurrent 1000") != 2 {
			t.Error(tag, corefile)
		}
	}
}
