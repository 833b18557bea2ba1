package build_test

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions/load"
)

func overlayDirs(r kustomize.Rendering) []string {
	var dirs []string
	for _, o := range r.Overlays {
		dirs = append(dirs, o.Dir)
	}
	return dirs
}

// assertAllMatchesBuild compares each result of All with an individual build.
func assertAllMatchesBuild(t rapid.TB, files map[string][]byte, dirs []string) {
	t.Helper()
	all, decoded := build.All(files, dirs), build.AllObjects(files, dirs)
	if len(all) != len(dirs) {
		t.Fatalf("%d results for %d directories", len(all), len(dirs))
	}
	for i, dir := range dirs {
		got := all[i]
		if d := decoded[i]; d.YAML != nil || fmt.Sprint(d.Err) != fmt.Sprint(got.Err) || !reflect.DeepEqual(d.Objects, got.Objects) {
			t.Fatalf("%s: AllObjects differs from All (%v, %v):\n%s", dir, d.Err, got.Err, cmp.Diff(got.Objects, d.Objects))
		}
		want, err := build.Build(files, dir)
		if err != nil || got.Err != nil {
			if err == nil || got.Err == nil || err.Error() != got.Err.Error() {
				t.Errorf("%s: error %v, alone %v", dir, got.Err, err)
			}
			continue
		}
		if got.Dir != dir || !bytes.Equal(got.YAML, want) {
			t.Fatalf("%s (%s) differs from what it is alone:\n--- together\n%s\n--- alone\n%s", got.Dir, dir, got.YAML, want)
		}
		objects, err := build.Objects(want)
		if err != nil || !reflect.DeepEqual(got.Objects, objects) {
			t.Fatalf("%s: objects differ (%v):\n%v\n%v", dir, err, got.Objects, objects)
		}
	}
}

func TestAllMatchesIndividualBuilds(t *testing.T) {
	names := []string{"one", "three", "five", "members", "streams", "inside", "perzone", "perzone-members"}
	for _, name := range sampling.Subset(t, 2, names) {
		r := renderTestdata(t, name)
		assertAllMatchesBuild(t, r.Files, overlayDirs(r))
	}
	r := renderTestdata(t, "three")
	assertAllMatchesBuild(t, withCustomSchema(r.Files), overlayDirs(r))
	for _, file := range []string{"../../docs/examples/bank/topology.yaml", "../../docs/examples/etcd/topology.yaml"} {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		r := renderTopologyText(t, string(data))
		assertAllMatchesBuild(t, r.Files, overlayDirs(r))
	}
}

func renderTopologyText(t rapid.TB, text string) kustomize.Rendering {
	t.Helper()
	top, problems := load.Parse([]byte(text), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatalf("%v\n%s", errs, text)
	}
	p, err := kustomize.LoadProfile(top.Spec.Profile)
	if err != nil {
		t.Fatal(err)
	}
	r, err := kustomize.Render(top, p, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// reservedClusterNamePattern matches the DNS labels of regions, the DNS server and seeds.
var reservedClusterNamePattern = regexp.MustCompile(`^(r|ns|join-)[0-9]+$`)

// drawRandomTopology includes cluster names that YAML would parse as non-strings.
func drawRandomTopology(t *rapid.T) string {
	var b strings.Builder
	profile := rapid.SampledFrom([][2]string{
		{"cockroachdb", "cockroachdb/cockroach:v25.4.1"}, {"etcd", "registry.k8s.io/etcd:v3.6.16"},
	}).Draw(t, "profile")
	fmt.Fprintf(&b, "apiVersion: quorate.dev/v1alpha1\nkind: Topology\nmetadata: {name: bank}\nspec:\n  profile: %s\n  image: %s\n"+
		"  storage: {size: 100Gi, className: fast-ssd}\n  survive: {failure: none}\n  tls: {mode: disabled}\n"+
		"  locality: {zone: %s}\n  dns: {zone: bank.db.example.com, publish: [serve: {listen: \"0.0.0.0:53\"}]}\n  regions:\n",
		profile[0], profile[1], rapid.SampledFrom([]string{"podLabel", "none"}).Draw(t, "locality"))
	label := rapid.OneOf(
		rapid.StringMatching(`[a-z0-9]([a-z0-9-]{0,12}[a-z0-9])?`),
		rapid.SampledFrom([]string{"1", "1e3", "0x10", "on", "null", "true", "nan", "2025-01-01", "0o7", "y"}),
	).Filter(func(name string) bool { return !reservedClusterNamePattern.MatchString(name) })
	names := rapid.SliceOfNDistinct(label, 3, 5, rapid.ID).Draw(t, "names")
	for i, name := range names {
		fmt.Fprintf(&b, "  - name: r%d\n    clusters: [{name: %q, context: c%d, replicas: %d, zones: [z%d]", i, name, i,
			rapid.IntRange(1, 5).Draw(t, "replicas"), i)
		if servers := rapid.IntRange(0, 2).Draw(t, "servers"); servers > 0 {
			fmt.Fprintf(&b, ", dnsServers: [%s]", strings.Join([]string{"10.96.0.53", fmt.Sprintf("10.%d.0.54", i)}[:servers], ", "))
		}
		if namespace := rapid.SampledFrom([]string{"", "", "bank-eu"}).Draw(t, "namespace"); namespace != "" {
			fmt.Fprintf(&b, ", namespace: %s", namespace)
		}
		b.WriteString("}]\n")
	}
	return b.String()
}

// QUORATE_SEEDS runs more topologies, and also compares each template directly with every member of its group.
func TestAllMatchesBuildForRandomTopologies(t *testing.T) {
	seeds, thorough := sampling.Size(t, 2, 5), false
	if more, err := strconv.Atoi(os.Getenv("QUORATE_SEEDS")); err == nil {
		seeds, thorough = more, true
	}
	generator := rapid.Custom(drawRandomTopology)
	for seed := range seeds {
		text := generator.Example(seed)
		r := renderTopologyText(t, text)
		assertAllMatchesBuild(t, r.Files, overlayDirs(r))
		if !thorough {
			continue
		}
		if _, allMatch := build.VerifyTemplatedBuilds(r.Files, overlayDirs(r)); !allMatch {
			t.Errorf("building the template alone gives different output:\n%s", text)
		}
	}
}

const minimalStatefulSetYAML = `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  template:
    metadata: {labels: {app: db}}
    spec:
      containers: [{name: db, image: "db:1", args: [one], env: [{name: A, value: a}, {name: B, value: b}]}]
`

// handwrittenOverlays returns four overlays, each with its own VALUE and NUMBER.
func handwrittenOverlays(base, overlay, patch string, values [4]string) (map[string][]byte, []string) {
	files := map[string][]byte{"base/kustomization.yaml": []byte(base), "base/set.yaml": []byte(minimalStatefulSetYAML)}
	var dirs []string
	for i, v := range values {
		dir := fmt.Sprintf("overlays/c%d", i)
		fill := strings.NewReplacer("VALUE", v, "NUMBER", fmt.Sprint(i+1), "DIR", dir)
		files[dir+"/kustomization.yaml"] = []byte(fill.Replace(overlay))
		files[dir+"/patch.yaml"] = []byte(fill.Replace(patch))
		dirs = append(dirs, dir)
	}
	return files, dirs
}

// A value's effect may depend on its content, and other kustomizations may read it.
func TestTemplateIsUsedOnlyForSafeValues(t *testing.T) {
	const base, overlay = "resources: [set.yaml]\n", "resources: [../../base]\npatches: [{path: patch.yaml}]\n"
	args := func(value string) string {
		return "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db}\nspec:\n  replicas: NUMBER\n  template:\n    spec:\n      " +
			"containers:\n      - name: db\n        args: [" + value + "]\n"
	}
	plain := [4]string{"alpha", "beta", "gamma", "delta"}
	tests := map[string]struct {
		base, overlay, patch string
		values               [4]string
		fromTemplate         int // the number of overlays built from a template
	}{
		"plain":                      {base, overlay, args("--name=VALUE"), plain, 4},
		"numbers, booleans and null": {base, overlay, args(`"VALUE"`), [4]string{"1", "true", "null", "1e3"}, 4},
		"unquoted":                   {base, overlay, args(`VALUE`), [4]string{"1", "true", "null", "~"}, 0},
		"signs":                      {base, overlay, args(`'VALUE'`), [4]string{"#a", "a:", "{a}", "&a*|>%@`"}, 4},
		"markup":                     {base, overlay, args(`'VALUE'`), [4]string{"<a>", "a&b", "-", `\n"`}, 4},
		"long and with blanks":       {base, overlay, args(`"VALUE"`), [4]string{strings.Repeat("a b ", 60), " a", "a  b", "a\\tb"}, 0},
		"of two lengths":             {base, overlay, args("VALUE"), [4]string{"a", "a, b", "a", "c"}, 3},
		"environment": {
			base, overlay, strings.Replace(args("x"), "args: [x]", "env: [{name: B, value: VALUE}]", 1), plain, 4,
		},
		"environment variable names": {
			base, overlay, strings.Replace(args("x"), "args: [x]", "env: [{name: VALUE, value: v}]", 1), [4]string{"A", "B", "C", "D"}, 0,
		},
		"names of containers": {
			base, overlay, strings.Replace(args("x"), "name: db\n        args", "name: VALUE\n        args", 1),
			[4]string{"db", "db", "a", "b"},
			0,
		},
		"prefixes and labels": {base + "namePrefix: my-\ncommonLabels: {a: b}\n", overlay, args("VALUE"), plain, 4},
		"variables": {
			base + "vars: [{name: ONE, objref: {kind: StatefulSet, name: db, apiVersion: apps/v1}}]\n", overlay, args("$(ONE)VALUE"),
			[4]string{"a", "$(ONE)", "b", "c"},
			0,
		},
		"replacements": {
			base, overlay + "replacements: [{source: {kind: StatefulSet, fieldPath: 'spec.template.spec.containers.0.args.0'}, " +
				"targets: [{select: {kind: StatefulSet}, fieldPaths: [metadata.annotations.x], options: {create: true}}]}]\n",
			args("VALUE"), plain, 0,
		},
		"the same file as text": {base, overlay + "configMapGenerator: [{name: c, files: [patch.yaml]}]\n", args("VALUE"), plain, 0},
		"under another name":    {base, overlay + "configMapGenerator: [{name: c, files: [k=./patch.yaml]}]\n", args("VALUE"), plain, 0},
		"labels with selectors": {base, overlay + "commonLabels: {a: VALUE}\n", args("x"), plain, 0},
		"an anchor":             {base, overlay, args("&v VALUE, *v"), plain, 0},
		"deleted": {
			base, overlay, "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db}\nspec: {template: {spec: {containers: [{name: " +
				"db, $patch: delete, args: [VALUE]}]}}}\n", plain, 0,
		},
		"of no object": {
			base, overlay, strings.Replace(args("VALUE"), "{name: db}", "{name: VALUE}", 1), [4]string{"db", "db", "other", "db"}, 3,
		},
		"a comment with a schema": {base, overlay, strings.Replace(args("x"), "replicas: NUMBER",
			`replicas: NUMBER # {"type":"string"}`, 1), plain, 4},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			files, dirs := handwrittenOverlays(test.base, test.overlay, test.patch, test.values)
			assertAllMatchesBuild(t, files, dirs)
			if n, allMatch := build.VerifyTemplatedBuilds(files, dirs); n != test.fromTemplate || !allMatch {
				t.Errorf("%d come from a template, want %d; as they should be: %t", n, test.fromTemplate, allMatch)
			}
		})
	}
}

// kustomize compares namespaces with other values, so they may share a template only if nothing else mentions them.
func TestOverlaysInDifferentNamespacesShareATemplate(t *testing.T) {
	const (
		base      = "resources: [set.yaml]\n"
		overlay   = "namespace: VALUE\nresources: [../../base, patch.yaml]\n"
		namespace = "apiVersion: v1\nkind: Namespace\nmetadata: {name: VALUE}\n"
		binding   = "---\napiVersion: v1\nkind: ServiceAccount\nmetadata: {name: sa}\n---\napiVersion: rbac.authorization.k8s.io/v1\n" +
			"kind: RoleBinding\nmetadata: {name: rb}\nsubjects: [{kind: ServiceAccount, name: sa}, {kind: ServiceAccount, name: sa, " +
			"namespace: beta}]\n"
		targeted = "patches: [{target: {name: 'b.*a'}, patch: '[{op: add, path: /metadata/labels, value: {a: b}}]'}]\n"
	)
	plain := [4]string{"alpha", "beta", "gamma", "delta"}
	for name, test := range map[string]struct {
		base, overlay, manifest string
		values                  [4]string
		fromTemplate            int
	}{
		"plain":                    {base, overlay, namespace, plain, 4},
		"mentioned in the overlay": {base, overlay, namespace + binding, plain, 3},
		"mentioned in the base":    {base + "namespace: beta\n", overlay, namespace, plain, 3},
		"the default namespace":    {base, overlay, namespace, [4]string{"alpha", "default", "gamma", "delta"}, 3},
		"a YAML 1.1 boolean":       {base, overlay, namespace, [4]string{"alpha", "off", "gamma", "delta"}, 3},
		"matched by a target":      {base, overlay + targeted, namespace, plain, 0},
		"in another kind":          {base, overlay, strings.Replace(namespace, "Namespace", "ConfigMap", 1), plain, 0},
	} {
		t.Run(name, func(t *testing.T) {
			files, dirs := handwrittenOverlays(test.base, test.overlay, test.manifest, test.values)
			assertAllMatchesBuild(t, files, dirs)
			if n, allMatch := build.VerifyTemplatedBuilds(files, dirs); n != test.fromTemplate || !allMatch {
				t.Errorf("%d come from a template, want %d; identical to kustomize's output: %t", n, test.fromTemplate, allMatch)
			}
		})
	}
}

func TestAllResultsShareNoMemory(t *testing.T) {
	files, dirs := handwrittenOverlays("resources: [set.yaml]\n", "resources: [../../base]\npatches: [{path: patch.yaml}]\n",
		"apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db}\nspec: {replicas: NUMBER}\n", [4]string{})
	all := build.All(files, dirs)
	before := fmt.Sprint(all[1].Objects)
	maps.Copy(all[0].Objects[0]["metadata"].(map[string]any), map[string]any{"name": "changed"})
	copy(all[0].YAML, "changed")
	if fmt.Sprint(all[1].Objects) != before || bytes.Contains(all[1].YAML, []byte("changed")) {
		t.Error("results share mutable state")
	}
}

func renderManyClusters(t testing.TB, n int) kustomize.Rendering {
	t.Helper()
	var b strings.Builder
	b.WriteString("apiVersion: quorate.dev/v1alpha1\nkind: Topology\nmetadata: {name: bank}\nspec:\n  profile: cockroachdb\n  image: " +
		"cockroachdb/cockroach:v25.4.1\n" +
		"  storage: {size: 100Gi, className: fast-ssd}\n  survive: {failure: none}\n  tls: {mode: disabled}\n" +
		"  dns: {zone: bank.db.example.com, publish: [serve: {listen: \"0.0.0.0:53\"}]}\n  regions:\n")
	for i := range n {
		fmt.Fprintf(&b, "  - name: region-%d\n    clusters: [{name: c%d, replicas: 3, zones: [zone-%d-a, zone-%d-b]}]\n", i, i, i, i)
	}
	top, problems := load.Parse([]byte(b.String()), "many.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	p, err := kustomize.LoadProfile(top.Spec.Profile)
	if err != nil {
		t.Fatal(err)
	}
	r, err := kustomize.Render(top, p, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func BenchmarkAll(b *testing.B) {
	for _, n := range []int{3, 30, 200} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			r := renderManyClusters(b, n)
			dirs := overlayDirs(r)
			for b.Loop() {
				build.All(r.Files, dirs)
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*n), "µs/overlay")
		})
	}
}

func BenchmarkBuild(b *testing.B) {
	r := renderManyClusters(b, 3)
	for b.Loop() {
		out, err := build.Build(r.Files, r.Overlays[0].Dir)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := build.Objects(out); err != nil {
			b.Fatal(err)
		}
	}
}
