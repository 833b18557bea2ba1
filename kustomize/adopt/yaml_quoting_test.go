package adopt_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/kustomize/adopt"
)

// yamlAmbiguousStrings returns words that some YAML version parses as a non-string.
func yamlAmbiguousStrings() []string {
	return []string{"1", "007", "1.10", "1e3", "0x1f", "0o17", "1_000", "yes", "no", "On", "n", "true", "null", "2026-01-04"}
}

func TestYAMLAmbiguousNamesRoundTrip(t *testing.T) {
	for _, word := range yamlAmbiguousStrings() {
		c := newLiveClusters(t)[0]
		c.Context, c.NodeZones = word, map[string]string{"n0": word, "n1": "b"}
		for ordinal := range 2 {
			c.Pods = append(c.Pods, map[string]any{
				"metadata": map[string]any{"name": fmt.Sprintf("db-%d", ordinal)},
				"spec":     map[string]any{"nodeName": fmt.Sprintf("n%d", ordinal)},
			})
		}
		if name := strings.ToLower(word); !strings.ContainsAny(name, "._") { // a valid DNS label
			c.Name, c.Region, c.Namespace = name, "r-"+name, name
		}
		a := mustAdopt(t, []adopt.Cluster{c}, adopt.Options{Zone: "db.example.com"})
		got, ok := a.topology.ClusterByName(c.Name)
		if !ok || got.Context != word || got.Namespace != c.Namespace || !slices.Equal(got.Zones, []string{word, "b"}) {
			t.Errorf("%s: the topology has %+v, want the context and the zone of this name, and namespace %s", word, got, c.Namespace)
		}
	}
}

func TestYAMLAmbiguousEnvValuesRoundTrip(t *testing.T) {
	values := append(yamlAmbiguousStrings(), "a: b", "- a", "#a", "a #b", "'", `"`, "{a}", "*a", "&a", "!a", "%a", "@a", "`a`", "|",
		">", "?", "=", "<<",
		"~", "", " a", "a ", "\ta", "a\nb", "\na\n", "  a\nb\n\n", "a\r\nb", "a\u2028b", "\ufeffa", "12:30:45", "é")
	var env []any
	for i, value := range values {
		env = append(env, map[string]any{"name": fmt.Sprintf("V%d", i), "value": value})
	}
	cs := newLiveClusters(t)
	for _, c := range cs {
		firstContainer(t, c.Objects[0])["env"] = env
	}
	a := mustAdopt(t, cs, adopt.Options{Zone: "db.example.com"})
	for _, c := range cs {
		got, _ := firstContainer(t, a.statefulSets[c.Name])["env"].([]any)
		for i, want := range env {
			if i >= len(got) || fmt.Sprintf("%#v", got[i]) != fmt.Sprintf("%#v", want) {
				t.Errorf("%s: env %d is %#v, want %#v", c.Name, i, got[min(i, len(got)-1)], want)
			}
		}
	}
}

func TestPerRegionRegistriesArePreserved(t *testing.T) {
	const start = "args: [start, --insecure, --join=db-0.db, --advertise-host=$(POD_NAME).db]\n          env: [{name: POD_NAME, " +
		"valueFrom: {fieldRef: {fieldPath: metadata.name}}}]"
	cs := newLiveClusters(t, "args: [--region=REGION]", start)
	for _, c := range cs {
		firstContainer(t, c.Objects[0])["image"] = "registry." + c.Name + ".example.com/mirror/cockroach:v25.4.1"
	}
	a := mustAdopt(t, cs, adopt.Options{Zone: "db.example.com"})
	if s := a.topology.Spec; s.Profile != "cockroachdb" || s.Image != "" || s.Container != "db" || s.Advertised != "{pod}.db" {
		t.Errorf("the topology has profile %q, image %q, container %q, advertised %q", s.Profile, s.Image, s.Container, s.Advertised)
	}
	for _, c := range cs {
		if got, want := firstContainer(t, a.statefulSets[c.Name])["image"],
			"registry."+c.Name+".example.com/mirror/cockroach:v25.4.1"; got != want {
			t.Errorf("%s would run %v, want %s", c.Name, got, want)
		}
	}
}
