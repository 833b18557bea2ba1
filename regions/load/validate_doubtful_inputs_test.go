package load_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func problemsWithCode(text, code string) regions.Problems {
	_, problems := load.Parse([]byte(text), "topology.yaml")
	return lists.Filter(problems, func(p regions.Problem) bool { return p.Code == code })
}

func TestLongMemberNamesGetAWarning(t *testing.T) {
	t.Parallel()
	cluster := func(length int) string { return "name: " + strings.Repeat("a", length) + "," }
	const none, perZone = "  locality: {zone: none}\n", "  locality: {zone: statefulSetPerZone}\n"
	for _, c := range []struct {
		old, new, locality string
		warns              bool
	}{
		{"name: a,", cluster(56), none, false}, // shop-0. has 7 bytes
		{"name: a,", cluster(57), none, true},
		{"name: a,", cluster(56) + " readReplicas: 11,", none, false}, // their slots' names are hashed
		{"name: a,", cluster(53), perZone, false},
		{"name: a,", cluster(54), perZone, true},
	} {
		text := strings.Replace(postgresTopology, c.old, c.new, 1) + c.locality
		assert.Check(t, errorCodesOf(text) == "", "%v: %s", c, errorCodesOf(text))
		assert.Check(t, (len(problemsWithCode(text, load.CodeMemberNameTooLong)) == 1) == c.warns, "%v", c)
	}
	for replicas, want := range map[int]int{10: 0, 11: 1} {
		text := strings.Replace(postgresTopology, "name: a, replicas: 1", fmt.Sprintf("%s replicas: %d", cluster(56), replicas), 1) + none
		assert.Check(t, len(problemsWithCode(text, load.CodeMemberNameTooLong)) == want, "%d replicas", replicas)
	}
}

func TestImagesThatProbablyCannotStartGetAWarning(t *testing.T) {
	t.Parallel()
	const proxy, database, sidecar = "spec.endpoints.image", "spec.image", "spec.sidecars.etcd.image"
	examples := map[string]string{
		proxy: "example.com/haproxy:3.2", database: "example.com/postgres:17.1", sidecar: "example.com/etcd:v3.6.16",
	}
	for path, images := range map[string]map[bool][]string{
		proxy: {
			true: {
				"haproxytech/haproxy-alpine-quic:3.2", "example.com/alpine/haproxy:3.2", "cgr.dev/team/haproxy:3.2", "dhi.io/haproxy:3.2",
				"example.com/haproxy:3.2-distroless", "haproxytech/haproxy-debian:s6-3.0", "example.com/haproxy:v2.8.5",
				"example.com/haproxy-alpine@sha256:" + strings.Repeat("0", 64), "example.com/pgbouncer:4.1",
			},
			false: {
				"haproxy:3.2.1-bookworm", "haproxytech/haproxy-ubuntu:s6-3.2", "bitnami/haproxy:3.2.1-debian-12-r3", "haproxy:lts",
				"alpine.example.com:5000/haproxy:3.10",
			},
		},
		database: {
			true: {
				"postgres:17.6", "docker.io/library/postgres:17", "example.com/patroni:17-alpine3.22",
				"ghcr.io/cloudnative-pg/postgresql:17",
			},
			false: {"example.com/postgres-patroni:17.6", "example.com/postgres:17.6"},
		},
		sidecar: {true: {"bitnamilegacy/etcd:3.6.4"}, false: {"quay.io/coreos/etcd:v3.6.16"}},
	} {
		for warns, list := range images {
			for _, image := range list {
				text := strings.Replace(postgresTopology+"  endpoints: {image: \""+examples[proxy]+"\"}\n", examples[path], image, 1)
				found := problemsWithCode(text, "doubtful-value")
				assert.Check(t, errorCodesOf(text) == "", "%s: %s", image, errorCodesOf(text))
				assert.Check(t, len(found) == 0 && !warns || warns && len(found) == 1 && found[0].Path == path, "%s: %v", image, found)
			}
		}
	}
}

// schemaField is the part of a JSON Schema that leads to its enumerations.
type schemaField struct {
	Enum       []string
	Properties map[string]*schemaField
	Items      *schemaField
}

// forEachEnum passes a document in which %s stands for the enumeration's value.
func (s *schemaField) forEachEnum(document string, visit func(document string, values []string)) {
	if s.Enum != nil {
		visit(document, s.Enum)
	}
	if s.Items != nil {
		s.Items.forEachEnum(fmt.Sprintf(document, "[%s]"), visit)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		s.Properties[name].forEachEnum(fmt.Sprintf(document, "{"+name+": %s}"), visit)
	}
}

func TestEveryEnumerationListsItsValuesForAWrongType(t *testing.T) {
	t.Parallel()
	text, err := load.JSONSchema(func(string, string) string { return "" })
	assert.NilError(t, err)
	var schema schemaField
	assert.NilError(t, json.Unmarshal(text, &schema))
	count := 0
	const root = "apiVersion: quorate.dev/v1alpha1\nkind: Topology\nspec: %s\n"
	schema.Properties["spec"].forEachEnum(root, func(document string, values []string) {
		count++
		for _, wrong := range []string{"true", "False", "1", "0.5", "[a]", "{enabled: true}"} {
			found := problemsWithCode(fmt.Sprintf(document, wrong), "wrong-type")
			assert.Assert(t, len(found) == 1, "%s with %s: %v", document, wrong, found)
			assert.Check(t, strings.HasSuffix(found[0].Hint, strings.Join(values, ", ")), "%v", found[0])
		}
		for _, value := range values {
			assert.Check(t, len(problemsWithCode(fmt.Sprintf(document, value), "wrong-type")) == 0, "%s with %s", document, value)
		}
	})
	assert.Assert(t, count > 25, count)
}

func TestProblemsDoNotQuoteCredentials(t *testing.T) {
	t.Parallel()
	const key = "q3Zx8Lw1Vb7Nk2Rt5Yh9Jm4Pd6Fs0GcAeUiOoKlMnB8="
	publisher := "  dns: {zone: a.example.com, publish: [{rfc2136: {server: '127.0.0.1:53', keyName: a, %s}}]}\n"
	withoutDNS := strings.Replace(postgresTopology, "  dns: {zone: shop.example.com}\n", "", 1)
	for _, value := range []string{key, `{"token": "` + key[:20] + `"}`, `key "a" { secret "` + key + `"; };`} {
		for _, text := range []string{
			postgresTopology + "  base: '%s'\n", postgresTopology + "  components: ['%s']\n",
			postgresTopology + "  patches: [{path: '%s'}]\n",
			postgresTopology + "  archive: {secret: '%s'}\n", postgresTopology + "  namespace: '%s'\n", postgresTopology + "  tls: '%s'\n",
			withoutDNS + fmt.Sprintf(publisher, "keyFile: '%s'"), withoutDNS + fmt.Sprintf(publisher, "keyEnv: '%s'"),
			strings.Replace(postgresTopology, "name: a,", "name: a, context: '%s',", 1),
		} {
			_, problems := load.Parse([]byte(fmt.Sprintf(text, value)), "topology.yaml")
			assert.Check(t, len(problems.Errors()) > 0 && !strings.Contains(problems.Error(), key[:12]), "%s\n%v", text, problems)
		}
	}
}
