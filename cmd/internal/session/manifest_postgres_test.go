package session

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const postgresWithProxies = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: postgres
  image: example.com/patroni:17.1
  sidecars: {etcd: {image: "example.com/etcd:v3.6.16"}}
  endpoints: {image: "example.com/haproxy:3.2"}
  storage: {size: 1Gi, className: fast}
  resources: {requests: {cpu: "1", memory: 1Gi}}
  locality: {zone: none}
  dns: {zone: db.example.com, authorities: ["127.0.0.1:5399"]}
  regions: [{name: a, clusters: [{name: one, replicas: 1, readReplicas: 1}]}, {name: b, clusters: [{name: two, replicas: 1}]},
    {name: c, clusters: [{name: three, replicas: 1}]}]
`

func patchOf(target, patch string) string {
	return fmt.Sprintf("patches: [{target: {%s}, patch: %q}]", target, patch)
}

func warningsWithCode(d *Deployment, code string) regions.Problems {
	return lists.Filter(d.Problems.Warnings(), func(p regions.Problem) bool { return p.Code == code })
}

func TestMountsInDataDirectories(t *testing.T) {
	const accepted, warned, refused = 0, 1, 2
	for _, c := range []struct {
		profile, container, mount, arg string
		want                           int
	}{
		{"postgres", "postgres", "name: more, mountPath: /data/pgdata", "", refused},
		{"postgres", "postgres", "name: more, mountPath: data//x/../pgdata/base/", "", refused},
		{"postgres", "postgres", "name: more, mountPath: /data/pgdata/pg_hba.conf, subPath: a, readOnly: true", "", refused},
		{"postgres", "etcd", "name: more, mountPath: /etcd/data/member/wal", "", refused},
		{"postgres", "etcd", "name: datadir, mountPath: /logs, subPath: ./pgdata/log", "", warned},
		{"postgres", "postgres", "name: more, mountPath: /data/pgdata2", "", accepted},
		{"etcd", "etcd", "name: more, mountPath: /var/lib/etcd/data/member/wal", "", refused},
		{"etcd", "etcd", "name: more, mountPath: /wal", "--wal-dir=/wal", refused},
		{"etcd", "etcd", "name: more, mountPath: /wal", "--wal-dir=/wal/files", accepted},
		{"etcd", "etcd", "name: more, mountPath: /var/lib/etcd/data/member/snap", "", warned},
		{"cockroachdb", "cockroachdb", "name: more, mountPath: /cockroach/cockroach-data/auxiliary", "", warned},
		{"cockroachdb", "cockroachdb", "name: more, mountPath: /cockroach/cockroach-data/logs", "", accepted},
	} {
		list := "containers"
		if c.container != c.profile {
			list = "initContainers" // a native sidecar
		}
		patches := []string{
			jsonPatchAdd("/spec/volumeClaimTemplates/-", "{metadata: {name: more}, spec: {accessModes: [ReadWriteOnce], "+
				"resources: {requests: {storage: 1Gi}}}}"),
			podSpecMergePatch("{" + list + ": [{name: " + c.container + ", volumeMounts: [{" + c.mount + "}]}]}"),
		}
		if c.arg != "" {
			patches = append(patches, addArgPatch(c.arg))
		}
		topology := topologyWithPatches(c.profile, patches...)
		if c.profile == "postgres" {
			topology = strings.Replace(postgresWithProxies, ", readReplicas: 1", "", 1) + topology[strings.Index(topology, "  patches:"):]
		}
		d, err := buildDeployment(t, topology)
		assert.NilError(t, err, "%v", c)
		warnings, refusals := warningsWithCode(d, load.CodeMountInDataDirectory), strings.Join(refusalCodes(installationPlan(d)), " ")
		assert.Check(t, (len(warnings) > 0) == (c.want != accepted), "%v: %v", c, warnings)
		assert.Check(t, refusals == map[int]string{refused: load.CodeMountInDataDirectory}[c.want], "%v: %s", c, refusals)
	}
}

func TestConnectionStringFollowsTheBuiltService(t *testing.T) {
	replace := func(path, value string) string {
		return patchOf("kind: Service, name: db-public", "- {op: replace, path: "+path+", value: "+value+"}")
	}
	for _, c := range []struct {
		everywhere, inFirst, port string
		warnings                  int
	}{
		{"", "", "5432", 0},
		{replace("/spec/ports", "[{name: r, port: 5432, targetPort: read-only}, {name: w, port: 7000, targetPort: 5432}]"), "", "7000", 0},
		{"", replace("/spec/ports/0/port", "7000"), "5432", 1},
		{replace("/spec/ports/0/targetPort", "read-only"), "", "", 1},
		{replace("/spec/selector", "{app: other}"), "", "", 1},
	} {
		topology := strings.Replace(postgresWithProxies, "readReplicas: 1", c.inFirst, 1) + "  " + c.everywhere + "\n"
		d, err := buildDeployment(t, topology)
		assert.NilError(t, err, "%v", c)
		_, rest, _ := strings.Cut(endpoints.ConnectionString(d.Topology, d.Desired), ".svc:")
		port, _, _ := strings.Cut(rest, "/")
		assert.Check(t, port == c.port && len(warningsWithCode(d, load.CodeEndpointNotServed)) == c.warnings,
			"%v: %s %v", c, port, d.Problems)
	}
}

func TestPatchErrorsNameTheObjectAndPath(t *testing.T) {
	const sidecar, secret = "- {op: add, path: " + podSpecPath + "/initContainers/1/workingDir, value: /data/x}\n", "invented"
	component := "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\npatches: [{target: {kind: StatefulSet}, path: p.yaml}]\n"
	for _, c := range []struct{ addition, path, object, field string }{
		{patchOf("kind: StatefulSet", sidecar), "spec.patches[0]", "StatefulSet db-read", "/initContainers "},
		{"patches: [{target: {kind: StatefulSet}, path: part/p.yaml}]", "spec.patches[0]", "StatefulSet db-read", "/initContainers "},
		{"components: [part]", "spec.components[0]", "StatefulSet db-read", "/initContainers "},
		{patchOf("kind: Deployment", "- {op: remove, path: /spec/x/y}"), "spec.patches[0]", "Deployment db-proxy", "/spec/x "},
		{
			patchOf("kind: Deployment", "- {op: test, path: /spec/replicas, value: "+secret+"}"),
			"spec.patches[0]", "Deployment db-proxy", "/spec/replicas",
		},
	} {
		_, err := buildDeployment(t, postgresWithProxies+"  "+c.addition+"\n", "part/kustomization.yaml", component, "part/p.yaml", sidecar)
		invalid, ok := errors.AsType[InvalidTopologyError](err)
		assert.Assert(t, ok && len(invalid.Problems) == 1, "%v: %v", c, err)
		p := invalid.Problems[0]
		assert.Check(t, p.Path == c.path && strings.Contains(p.Message, c.object) && strings.Contains(p.Message, c.field), "%v", p)
		assert.Check(t, !strings.Contains(p.String(), secret), "%v", p)
		if _, advice, found := strings.Cut(p.Hint, "`labelSelector"); c.addition == patchOf("kind: StatefulSet", sidecar) {
			assert.Assert(t, found, p.Hint)
			selector, _, _ := strings.Cut(advice, "`")
			_, err = buildDeployment(t, postgresWithProxies+"  "+patchOf("kind: StatefulSet, labelSelector"+selector, sidecar)+"\n")
			assert.NilError(t, err)
		}
	}
}

// kustomize's full error names the field. The redacted one would blame a file.
func TestBuiltinFilesCauseNoRedaction(t *testing.T) {
	inCluster := `publish: [{serve: {inCluster: {image: "example.com/quorate:v1", forwarder: "example.com/coredns:v1.15.0"}}}]}
  evictionWebhook: {image: "example.com/quorate:v1"}`
	for _, topology := range []string{postgresWithProxies, topologyWithPatches("etcd"), topologyWithPatches("cockroachdb")} {
		topology = strings.NewReplacer(`authorities: ["127.0.0.1:5399"]}`, inCluster, "  tls: {mode: disabled}\n", "",
			"name: one,", "name: one, dnsServers: [127.96.0.53], podCIDRs: [127.1.0.0/16],",
			"name: two,", "name: two, dnsServers: [127.96.0.53], podCIDRs: [127.2.0.0/16],",
			"name: three,", "name: three, dnsServers: [127.96.0.53], podCIDRs: [127.3.0.0/16],").Replace(topology)
		_, err := buildDeployment(t, topology+"  patches: [{patch: '{apiVersion: v1, kind: Service, metadata: {name: absent}}'}]\n")
		assert.ErrorContains(t, err, "absent")
		assert.Check(t, !strings.Contains(err.Error(), "redacted"), "%v", err)
	}
}

func TestImportSecretIsConvertedFromWindowsText(t *testing.T) {
	wide := "\xff\xfe"
	for _, unit := range utf16.Encode([]rune("päss €\r\n")) {
		wide += string([]byte{byte(unit), byte(unit >> 8)})
	}
	for _, value := range []string{"päss €\n", "päss €\r\n", "\ufeffpäss €\r\n", wide} {
		assert.Equal(t, fromWindowsText(value), "päss €\n")
	}
}
