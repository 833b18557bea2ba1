package kustomize_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

func dynamicMembershipTopology(t *testing.T, name string) *regions.Topology {
	t.Helper()
	top := mustParseTopology(t, name)
	top.Spec.Membership = regions.MembershipDynamic
	return top
}

func buildPodTemplates(t *testing.T, top *regions.Topology, cluster string) []map[string]any {
	t.Helper()
	var out []map[string]any
	for _, o := range renderAndBuild(t, top, cluster) {
		if regions.IsKind(o, "StatefulSet") {
			out = append(out, valueAt(o, "spec", "template").(map[string]any))
		}
	}
	assert.Assert(t, len(out) > 0)
	return out
}

// etcd exits if both a flag and its variable are set, and bootstraps a separate cluster if neither is.
func TestMemberListIsPassedOnlyByEnvVars(t *testing.T) {
	for _, name := range []string{"members", "perzone-members"} {
		top := dynamicMembershipTopology(t, name)
		for _, c := range top.OrderedClusters() {
			for _, template := range buildPodTemplates(t, top, c.Name) {
				container := firstItemAt(valueAt(template, "spec", "containers"))
				for _, argument := range append(toStringSlice(valueAt(container, "command")), toStringSlice(valueAt(container,
					"args"))...) {
					flag, _, _ := strings.Cut(argument, "=")
					assert.Assert(t, flag != "--initial-cluster" && flag != "--initial-cluster-state", argument)
				}
				for variable, key := range map[string]string{"ETCD_INITIAL_CLUSTER": "list", "ETCD_INITIAL_CLUSTER_STATE": "state"} {
					want := map[string]any{"name": variable, "valueFrom": map[string]any{
						"configMapKeyRef": map[string]any{"name": regions.MemberListName(top.Metadata.Name), "key": key}, // not optional
					}}
					env := valueAt(container, "env").([]any)
					assert.Assert(t, slices.ContainsFunc(env, func(v any) bool { return reflect.DeepEqual(v, want) }), env)
				}
			}
		}
	}
}

func TestMembershipChangeKeepsPodTemplates(t *testing.T) {
	before, scaledUp, scaledDown := dynamicMembershipTopology(t, "members"), dynamicMembershipTopology(t, "members"),
		dynamicMembershipTopology(t, "members")
	scaledUp.Spec.Regions[0].Clusters[0].Replicas++
	scaledDown.Spec.Regions = scaledDown.Spec.Regions[:2]
	for _, after := range []*regions.Topology{scaledUp, scaledDown} {
		assert.DeepEqual(t, buildPodTemplates(t, after, "no1"), buildPodTemplates(t, before, "no1"))
	}
}

// Certificates, NetworkPolicies and DNS servers may depend on the other clusters, but the replicas' pods must not.
func TestAddingRegionKeepsPodTemplates(t *testing.T) {
	withRegions := func(regionCount int) *regions.Topology {
		top := dynamicMembershipTopology(t, "members")
		top.Spec.TLS.Mode, top.Spec.NetworkPolicy = regions.TLSBuiltin, &regions.NetworkPolicy{}
		top.Spec.DNS.Publish, top.Spec.Regions = mustParseTopology(t, "inside").Spec.DNS.Publish, top.Spec.Regions[:regionCount]
		for i := range top.Spec.Regions {
			c := &top.Spec.Regions[i].Clusters[0]
			c.DNSServers, c.PodCIDRs = []string{"10.96.0.53"}, []string{fmt.Sprintf("10.%d.0.0/16", i+1)}
		}
		return top
	}
	two, three := withRegions(2), withRegions(3)
	assert.Assert(t, !reflect.DeepEqual(renderAndBuild(t, two, "no1"), renderAndBuild(t, three, "no1")),
		"the policy and the DNS server must change")
	assert.DeepEqual(t, buildPodTemplates(t, three, "no1"), buildPodTemplates(t, two, "no1"))
	cluster, facts := two.Spec.Regions[0].Clusters[0], mustLoadProfile(t, two).Certificates
	assert.DeepEqual(t, certificates.RequiredForCluster(three, cluster, facts), certificates.RequiredForCluster(two, cluster, facts))
}

// The bootstrap members equal the static list, and no overlay includes their ConfigMap.
func TestBootstrapConfigMapFiles(t *testing.T) {
	top := dynamicMembershipTopology(t, "members")
	static, _ := etcdProfile(t).Members.InitialMembers(buildPodTemplates(t, mustParseTopology(t, "members"), "no1")[0])
	for _, c := range top.OrderedClusters() {
		for _, o := range renderAndBuild(t, top, c.Name) {
			assert.Assert(t, valueAt(o, "metadata", "name") != "quorate-kv-members", c.Name)
		}
		objects, err := build.Objects(mustRender(t, top).Files[kustomize.BootstrapFilePath(c.Name)])
		assert.NilError(t, err)
		assert.DeepEqual(t, objects, []map[string]any{{
			"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "quorate-kv-members", "namespace": c.Namespace},
			"data": map[string]any{"state": "new", "list": strings.Join(static, ",")},
		}})
	}
}

func TestDefaultsOfEtcd(t *testing.T) {
	for name, k := range map[string]struct {
		edit            func(*regions.Spec)
		dynamic, checks bool
	}{
		"built-in":      {func(*regions.Spec) {}, true, true},
		"no version":    {func(s *regions.Spec) { s.Image = "example.com/etcd:stable" }, true, true},
		"3.5":           {func(s *regions.Spec) { s.Image = "example.com/etcd:v3.5.37" }, true, false},
		"3.5 in one":    {func(s *regions.Spec) { s.Regions[1].Clusters[0].Image = "example.com/etcd:v3.5.37" }, true, false},
		"own manifests": {func(s *regions.Spec) { s.Base = "./base" }, false, false},
	} {
		top := mustParseTopology(t, "members")
		top.Spec.Membership = ""
		k.edit(&top.Spec)
		assert.Check(t, top.HasDynamicMembership() == k.dynamic && top.HasDataChecks() == k.checks, name)
	}
}

func TestPatchesCannotChangeMemberList(t *testing.T) {
	const container = "/spec/template/spec/containers/0"
	for operation, refused := range map[string]bool{
		"{op: add, path: " + container + "/env/-, value: {name: ETCD_LOG_LEVEL, value: warn}}":            false,
		"{op: add, path: " + container + "/args/-, value: --initial-cluster-state=new}":                   true,
		"{op: add, path: " + container + "/command/-, value: '--initial-cluster=a=http://a:2380'}":        true,
		"{op: add, path: " + container + "/env/-, value: {name: ETCD_INITIAL_CLUSTER_STATE, value: new}}": true, // the last entry wins
		"{op: add, path: " + container + "/env/1/valueFrom/configMapKeyRef/optional, value: true}":        true,
		"{op: replace, path: " + container + "/env/1/valueFrom/configMapKeyRef/name, value: other}":       true,
		"{op: remove, path: " + container + "/env/2}":                                                     true,
	} {
		top := dynamicMembershipTopology(t, "members")
		c := top.Spec.Regions[0].Clusters[0]
		before := renderAndBuild(t, top, c.Name)
		top.Spec.Patches = []regions.Patch{{Target: &regions.PatchTarget{Kind: "StatefulSet"}, Patch: "- " + operation}}
		if err := kustomize.CheckProtectedFields(top, mustLoadProfile(t, top), c, before, renderAndBuild(t, top,
			c.Name)); (err != nil) != refused {
			t.Errorf("%s: %v", operation, err)
		}
	}
}

func TestComponentsCannotAddMemberListConfigMap(t *testing.T) {
	top := dynamicMembershipTopology(t, "members")
	c := top.Spec.Regions[0].Clusters[0]
	list, err := build.Objects(mustRender(t, top).Files[kustomize.BootstrapFilePath(c.Name)])
	assert.NilError(t, err)
	before := renderAndBuild(t, top, c.Name)
	assert.Assert(t, kustomize.CheckProtectedFields(top, mustLoadProfile(t, top), c, before, slices.Concat(before, list)) != nil)
}
