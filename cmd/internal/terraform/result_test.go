package terraform_test

import (
	"encoding/json"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/terraform"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// deploymentFiles has one input of every kind. The generated Secret db-HASH sorts before or after db-c, depending on its hash.
func deploymentFiles() map[string]string {
	return map[string]string{
		"topology.yaml": `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: ./profile
  base: ./base
  components: [component]
  patches:
    - path: patch.yaml
    - patch: |
        apiVersion: v1
        kind: Service
        metadata: {name: db, annotations: {inline: one}}
    - patch: |
        apiVersion: v1
        kind: Secret
        metadata: {name: db-c}
        stringData: {patched: inline-password}
  dns: {zone: db.example.com, ttl: 10s}
  rollout: {soak: 1m}
  regions:
    - name: east
      clusters:
        - name: e1
          replicas: 3
          patches:
            - target: {kind: Service}
              patch: |
                - {op: add, path: /metadata/annotations/cluster, value: one}
`,
		"profile/profile.yaml": `apiVersion: quorate.dev/v1alpha1
kind: Profile
name: mydb
model: quorum-group
ports: {client: 7000}
client: {argv: [mydb-cli]}
hooks:
  healthCheck:
    tables:
      - {name: health, runOn: everyReplica, http: {port: 7000, path: /healthz}}
`,
		"base/kustomization.yaml": `resources: [db.yaml, secret.yaml]
configMapGenerator: [{name: config, files: [db.conf]}]
secretGenerator: [{name: db, literals: [password=generated-password]}]
`,
		"base/db.conf": "cache=1\n",
		"base/secret.yaml": `apiVersion: v1
kind: Secret
metadata: {name: db-c, annotations: {copy: annotated-password}}
stringData: {token: plain-password}
`,
		"base/db.yaml": `apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: db}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
        - {name: db, image: "mydb:1.0", envFrom: [{secretRef: {name: db}}, {configMapRef: {name: config}}]}
`,
		"patch.yaml": "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db, annotations: {file: one}}\n",
		"component/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n" +
			"commonAnnotations: {component: one}\n",
	}
}

// loadInput loads the files from a new directory, so every comparison also shows that the checkout's path has no effect.
func loadInput(t *testing.T, files map[string]string) planner.Input {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		assert.NilError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		assert.NilError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	d, err := (&session.Session{File: filepath.Join(dir, "topology.yaml")}).LoadDeployment(t.Context())
	assert.NilError(t, err)
	return d.OfflinePlanInput()
}

func loadEditedInput(t *testing.T, file, from, to string) planner.Input {
	t.Helper()
	files := deploymentFiles()
	assert.Assert(t, strings.Contains(files[file], from), "%s lacks %q", file, from)
	files[file] = strings.Replace(files[file], from, to, 1)
	return loadInput(t, files)
}

func TestKeysThatEachEditChanges(t *testing.T) {
	t.Parallel()
	before := terraform.DesiredState(loadInput(t, deploymentFiles()))
	for name, c := range map[string]struct{ file, from, to, changed string }{
		"base":                 {"base/db.yaml", "mydb:1.0", "mydb:1.1", "wanted"},
		"generated ConfigMap":  {"base/db.conf", "cache=1", "cache=2", "wanted"},
		"patch file":           {"patch.yaml", "file: one", "file: two", "wanted"},
		"inline patch":         {"topology.yaml", "inline: one", "inline: two", "wanted"},
		"cluster's patch":      {"topology.yaml", "value: one", "value: two", "wanted"},
		"component":            {"component/kustomization.yaml", "component: one", "component: two", "wanted"},
		"replicas":             {"topology.yaml", "replicas: 3", "replicas: 5", "endpoints wanted"},
		"DNS TTL":              {"topology.yaml", "ttl: 10s", "ttl: 20s", "wanted"},
		"rollout setting":      {"topology.yaml", "soak: 1m", "soak: 2m", "wanted"},
		"scale-in protection":  {"topology.yaml", "  rollout:", "  scaleInProtection: enabled\n  rollout:", "wanted"},
		"profile":              {"profile/profile.yaml", "/healthz", "/readyz", "profile wanted"},
		"Secret reference":     {"base/db.yaml", "secretRef: {name: db}", "secretRef: {name: db-c}", "wanted"},
		"Secret label":         {"base/secret.yaml", "name: db-c,", "name: db-c, labels: {a: b},", "wanted"},
		"Secret key":           {"base/secret.yaml", "token:", "key:", "secret_keys"},
		"Secret annotation":    {"base/secret.yaml", "copy:", "backup:", "secret_keys"},
		"generated Secret key": {"base/kustomization.yaml", "[password=", "[passphrase=", "secret_keys"},

		"Secret value":            {"base/secret.yaml", "plain-password", "other", ""},
		"patched Secret value":    {"topology.yaml", "inline-password", "other", ""},
		"Secret annotation value": {"base/secret.yaml", "annotated-password", "other", ""},

		"topology comment":        {"topology.yaml", "spec:", "# why\nspec:", ""},
		"topology formatting":     {"topology.yaml", " {zone: db.example.com, ttl: 10s}", "\n    ttl: 10s\n    zone: db.example.com", ""},
		"inline patch comment":    {"topology.yaml", "{inline: one}}", "{inline: one}} # why", ""},
		"inline patch formatting": {"topology.yaml", "value: one}", `value: "one" }`, ""},
		"patch file comment":      {"patch.yaml", "kind:", "# why\nkind:", ""},
		"base comment":            {"base/db.yaml", "spec:", "# why\nspec:", ""},
		"component comment":       {"component/kustomization.yaml", "kind:", "# why\nkind:", ""},
		"profile comment":         {"profile/profile.yaml", "hooks:", "# why\nhooks:", ""},
	} {
		after := terraform.DesiredState(loadEditedInput(t, c.file, c.from, c.to))
		assert.Check(t, (after["digest"] != before["digest"]) == (c.changed != ""), name)
		delete(after, "digest")
		changed := lists.Filter(slices.Sorted(maps.Keys(after)), func(key string) bool { return after[key] != before[key] })
		assert.Check(t, strings.Join(changed, " ") == c.changed, "%s: changed %q, want %q", name, changed, c.changed)
	}
}

func TestResultDoesNotDependOnGeneratedSecretValue(t *testing.T) {
	t.Parallel()
	want := terraform.DesiredState(loadInput(t, deploymentFiles()))
	positions := map[int]bool{}
	for _, password := range []string{"a", "b", "c", "d", "e", "f"} {
		in := loadEditedInput(t, "base/kustomization.yaml", "generated-password", password)
		assert.DeepEqual(t, terraform.DesiredState(in), want)

		names := lists.Map(lists.Filter(in.Desired["e1"], terraform.IsSecret),
			func(o map[string]any) string { return planner.RefOf(o).Name })
		i := slices.IndexFunc(names, func(name string) bool { return name != "db-c" })
		positions[i] = true
		assert.Assert(t, names[i] != "db-HASH", "the input was modified")

		plan := planner.Build(in)
		plan.Refusals = []planner.Refusal{{Message: "Secret/" + names[i] + " was rejected"}}
		assert.Equal(t, terraform.LiveState(plan)["refused"], "Secret/db-HASH was rejected")
	}
	assert.Equal(t, len(positions), 2, "the passwords must cover both orders of the Secrets")
}

// A new version of quorate can change a built-in profile, such as its database settings, without changing any manifest.
func TestBuiltinProfileChangesOnlyTheProfileKey(t *testing.T) {
	t.Parallel()
	d, err := (&session.Session{File: "../../../docs/examples/bank/topology.yaml"}).LoadDeployment(t.Context())
	assert.NilError(t, err)
	in := d.OfflinePlanInput()
	before := terraform.DesiredState(in)
	in.Profile.Settings = in.Profile.Settings[1:]
	after := terraform.DesiredState(in)
	assert.Equal(t, after["wanted"], before["wanted"])
	assert.Assert(t, after["profile"] != before["profile"])
}

func TestConnectionDetails(t *testing.T) {
	t.Parallel()
	const twoRegions = "    - {name: west, clusters: [{name: w1, replicas: 1}, {name: w2, replicas: 1}]}\n    - name: east"
	in := loadEditedInput(t, "topology.yaml", "    - name: east", twoRegions)
	assert.DeepEqual(t, terraform.ConnectionDetails(in.Topology, in.Profile, in.Desired), map[string]string{
		"endpoints": "db-0.w1.db.example.com:7000,db-0.e1.db.example.com:7000,db-0.w2.db.example.com:7000," +
			"db-1.e1.db.example.com:7000,db-2.e1.db.example.com:7000",
		"region_endpoints": "west.db.example.com:7000,east.db.example.com:7000", "port": "7000", "tls": "false", "connection_string": "",
		"service_connection_string": "",
	})

	in.Profile.Client = &profiles.Client{ConnectionString: "db://{endpoints}/a?b=c"}
	details := terraform.ConnectionDetails(in.Topology, in.Profile, in.Desired)
	assert.Equal(t, details["connection_string"], "db://"+details["endpoints"]+"/a?b=c")

	in.Profile.SeedPort = 7001
	assert.Equal(t, terraform.ConnectionDetails(in.Topology, in.Profile, in.Desired)["port"], "7000")
	in.Profile.Ports = nil
	assert.Equal(t, terraform.ConnectionDetails(in.Topology, in.Profile, in.Desired)["port"], "7001")
	in.Profile.SeedPort = 0
	assert.Equal(t, terraform.ConnectionDetails(in.Topology, in.Profile, in.Desired)["region_endpoints"],
		"west.db.example.com,east.db.example.com")
	in.Topology.Spec.DNS.Zone = ""
	assert.DeepEqual(t, terraform.ConnectionDetails(in.Topology, in.Profile, in.Desired), map[string]string{
		"endpoints": "", "region_endpoints": "", "port": "", "tls": "false", "connection_string": "", "service_connection_string": "",
	})

	in.Topology.Spec.Profile, in.Topology.Spec.Endpoints, in.Topology.ProfileSource = "postgres", &regions.Endpoints{}, nil
	objects, err := build.Objects([]byte(`{apiVersion: v1, kind: Service, metadata: {name: db-public},
  spec: {selector: {a: b}, ports: [{port: 5432}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: db-proxy}, spec: {template: {metadata: {labels: {a: b}}}}}
`))
	assert.NilError(t, err)
	details = terraform.ConnectionDetails(in.Topology, in.Profile, map[string][]map[string]any{"e1": objects})
	assert.Equal(t, details["service_connection_string"], "postgresql://db-public."+
		in.Topology.Spec.Namespace+".svc:5432/postgres?target_session_attrs=read-write&sslmode=verify-full&connect_timeout=5")
}

func TestCABundleNeedsAMajorityOfAllClusters(t *testing.T) {
	t.Parallel()
	for bundles, want := range map[string]string{"a a b": "a", "b a a": "a", "a a": "a", "a": "", "a b": ""} {
		var states []regions.ClusterState
		for bundle := range strings.FieldsSeq(bundles) {
			states = append(states, regions.ClusterState{Certificates: &regions.CertificatesState{Trusted: bundle}})
		}
		if got := terraform.CABundle(states, 3); got != want {
			t.Errorf("%s: got %q, want %q", bundles, got, want)
		}
	}
}

// An apply that runs no rollout follows one of the same period, and must still leave a year and the 30 days in which the status warns.
func TestRenewalPeriodTriggersRolloutsInTime(t *testing.T) {
	t.Parallel()
	topology := loadInput(t, deploymentFiles()).Topology
	topology.Spec.TLS.Mode = regions.TLSBuiltin
	start, days := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), map[string]int{}
	for day := range 4 * 365 {
		days[terraform.RenewalPeriod(topology, start.AddDate(0, 0, day))]++
	}
	assert.Equal(t, len(days), 16)
	assert.Assert(t, time.Duration(slices.Max(slices.Collect(maps.Values(days)))+366+30)*24*time.Hour < certificates.RenewBefore)
	topology.Spec.TLS.Mode = "disabled"
	assert.Equal(t, terraform.RenewalPeriod(topology, start), "")
}

func TestRoleConnectionStringsNameEachRolesDatabase(t *testing.T) {
	t.Parallel()
	result := terraform.DesiredState(loadInput(t, map[string]string{"topology.yaml": `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: shop}
spec:
  profile: postgres
  image: registry.example.com/postgres-patroni:17.12
  sidecars: {etcd: {image: "registry.example.com/etcd:v3.6.16"}}
  storage: {size: 10Gi, className: fast}
  resources: {requests: {cpu: 1, memory: 1Gi}, limits: {memory: 1Gi}}
  dns: {zone: shop.example.com}
  databases: [{name: orders, owner: app}, {name: "web shop", owner: web}]
  roles: [{name: app}, {name: web}, {name: "re@ports", database: orders}, {name: admin, database: postgres}]
  regions:
    - {name: r1, clusters: [{name: a, replicas: 1, zones: [a]}]}
    - {name: r2, clusters: [{name: b, replicas: 1, zones: [b]}]}
    - {name: r3, clusters: [{name: c, replicas: 1, zones: [c]}]}
`}))
	var uris map[string]string
	assert.NilError(t, json.Unmarshal([]byte(result["role_connection_strings"]), &uris))
	databases := map[string]string{}
	for role, text := range uris {
		// net/url cannot parse a list of hosts
		uri, err := url.Parse(regexp.MustCompile(`,[^/]*`).ReplaceAllString(text, ""))
		assert.NilError(t, err)
		password, _ := uri.User.Password()
		assert.Check(t, uri.User.Username() == role && password == "", text)
		databases[role] = uri.Path
	}
	assert.DeepEqual(t, databases, map[string]string{"app": "/orders", "web": "/web shop", "re@ports": "/orders", "admin": "/postgres"})
}
