package kustomize_test

import (
	"fmt"
	"maps"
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

func dynamic(t *testing.T, name string) *regions.Topology {
	t.Helper()
	top := topology(t, name)
	top.Spec.Membership = regions.MembershipDynamic
	return top
}

func podTemplates(t *testing.T, top *regions.Topology, cluster string) []map[string]any {
	t.Helper()
	var out []map[string]any
	for _, o := range built(t, top, cluster) {
		if regions.IsKind(o, "StatefulSet") {
			out = append(out, at(o, "spec", "template").(map[string]any))
		}
	}
	assert.Assert(t, len(out) > 0)
	return out
}

// etcd exits if both a flag and its variable are set, and bootstraps a separate cluster if neither is.
func TestTheListComesFromVariablesAlone(t *testing.T) {
	for _, name := range []string{"members", "perzone-members"} {
		top := dynamic(t, name)
		for _, c := range top.OrderedClusters() {
			for _, template := range podTemplates(t, top, c.Name) {
				container := first(at(template, "spec", "containers"))
				for _, argument := range append(texts(at(container, "command")), texts(at(container, "args"))...) {
					flag, _, _ := strings.Cut(argument, "=")
					assert.Assert(t, flag != "--initial-cluster" && flag != "--initial-cluster-state", argument)
				}
				for variable, key := range map[string]string{"ETCD_INITIAL_CLUSTER": "list", "ETCD_INITIAL_CLUSTER_STATE": "state"} {
					want := map[string]any{"name": variable, "valueFrom": map[string]any{
						"configMapKeyRef": map[string]any{"name": regions.MemberListName(top.Metadata.Name), "key": key}, // not optional
					}}
					env := at(container, "env").([]any)
					assert.Assert(t, slices.ContainsFunc(env, func(v any) bool { return reflect.DeepEqual(v, want) }), env)
				}
			}
		}
	}
}

func TestOtherMembersChangeNoPod(t *testing.T) {
	before, grown, shrunk := dynamic(t, "members"), dynamic(t, "members"), dynamic(t, "members")
	grown.Spec.Regions[0].Clusters[0].Replicas++
	shrunk.Spec.Regions = shrunk.Spec.Regions[:2]
	for _, after := range []*regions.Topology{grown, shrunk} {
		assert.DeepEqual(t, podTemplates(t, after, "no1"), podTemplates(t, before, "no1"))
	}
}

// Certificates, NetworkPolicies and DNS servers may depend on the other clusters, but the replicas' pods must not.
func TestAnotherRegionChangesNoPod(t *testing.T) {
	in := func(regionsOf int) *regions.Topology {
		top := dynamic(t, "members")
		top.Spec.TLS.Mode, top.Spec.NetworkPolicy = regions.TLSBuiltin, &regions.NetworkPolicy{}
		top.Spec.DNS.Publish, top.Spec.Regions = topology(t, "inside").Spec.DNS.Publish, top.Spec.Regions[:regionsOf]
		for i := range top.Spec.Regions {
			c := &top.Spec.Regions[i].Clusters[0]
			c.DNSServers, c.PodCIDRs = []string{"10.96.0.53"}, []string{fmt.Sprintf("10.%d.0.0/16", i+1)}
		}
		return top
	}
	two, three := in(2), in(3)
	assert.Assert(t, !reflect.DeepEqual(built(t, two, "no1"), built(t, three, "no1")), "the policy and the DNS server must change")
	assert.DeepEqual(t, podTemplates(t, three, "no1"), podTemplates(t, two, "no1"))
	home, facts := two.Spec.Regions[0].Clusters[0], profile(t, two).Certificates
	assert.DeepEqual(t, certificates.For(three, home, facts), certificates.For(two, home, facts))
}

// The bootstrap members equal the static list, and no overlay includes their ConfigMap.
func TestFoundingFiles(t *testing.T) {
	top := dynamic(t, "members")
	static, _ := etcd(t).Members.Listed(podTemplates(t, topology(t, "members"), "no1")[0])
	for _, c := range top.OrderedClusters() {
		for _, o := range built(t, top, c.Name) {
			assert.Assert(t, at(o, "metadata", "name") != "quorate-kv-members", c.Name)
		}
		objects, err := build.Objects(render(t, top).Files[kustomize.FoundingFile(c.Name)])
		assert.NilError(t, err)
		assert.DeepEqual(t, objects, []map[string]any{{
			"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "quorate-kv-members", "namespace": c.Namespace},
			"data": map[string]any{"state": "new", "list": strings.Join(static, ",")},
		}})
	}
}

// TestRenderGolden covers the content of these files.
func TestStaticMembershipIsNone(t *testing.T) {
	top := topology(t, "members")
	without := render(t, top).Files
	top.Spec.Membership = regions.MembershipStatic
	assert.DeepEqual(t, render(t, top).Files, without)
	assert.Assert(t, !slices.ContainsFunc(slices.Collect(maps.Keys(without)), func(f string) bool {
		return strings.HasPrefix(f, "founding/")
	}))
}

func TestPatchesLeaveTheListAlone(t *testing.T) {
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
		top := dynamic(t, "members")
		c := top.Spec.Regions[0].Clusters[0]
		before := built(t, top, c.Name)
		top.Spec.Patches = []regions.Patch{{Target: &regions.PatchTarget{Kind: "StatefulSet"}, Patch: "- " + operation}}
		if err := kustomize.CheckKept(top, profile(t, top), c, before, built(t, top, c.Name)); (err != nil) != refused {
			t.Errorf("%s: %v", operation, err)
		}
	}
}

func TestNoComponentBringsTheList(t *testing.T) {
	top := dynamic(t, "members")
	c := top.Spec.Regions[0].Clusters[0]
	list, err := build.Objects(render(t, top).Files[kustomize.FoundingFile(c.Name)])
	assert.NilError(t, err)
	before := built(t, top, c.Name)
	assert.Assert(t, kustomize.CheckKept(top, profile(t, top), c, before, slices.Concat(before, list)) != nil)
}
