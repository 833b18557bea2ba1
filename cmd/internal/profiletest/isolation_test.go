package profiletest

import (
	"encoding/json"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func refusalCodes(test *Test) string {
	return strings.Join(lists.SortedUnique(lists.Map(test.Report.Refusals, func(r planner.Refusal) string { return r.Code })), " ")
}

func toJSON(t *testing.T, value any) string {
	t.Helper()
	data, err := json.Marshal(value)
	assert.NilError(t, err)
	return string(data)
}

func TestManifestsThatCouldReachProductionAreRefused(t *testing.T) {
	t.Parallel()
	args := func(argument string) string { return `{containers: [{name: db, args: ["` + argument + `"]}]}` }
	const (
		secret     = "{apiVersion: v1, kind: Secret, metadata: {name: own}, "
		privateKey = secret + "stringData: {key: '-----BEGIN EC PRIVATE KEY-----'}}"
		usesSecret = "{containers: [{name: db, envFrom: [{secretRef: {name: users}}]}]}"
	)
	for name, c := range map[string]struct {
		objects, podSpec, code string
		copySecrets            []string
	}{
		"plain":              {},
		"DNS zone":           {podSpec: args("--join=join-0.SHOP.db.example.com:7000"), code: codeProductionName},
		"similar zone":       {podSpec: args("--join=workshop.db.example.com")},
		"namespace":          {podSpec: args("--join=shop-0.shop.prod.svc.cluster.local"), code: codeProductionName},
		"short Service name": {podSpec: args("--join=shop-0.shop.prod:7000"), code: codeProductionName},
		"own Service":        {podSpec: args("--join=shop-0.shop:7000")},
		"other DNS server":   {podSpec: args("--dns=10.97.0.53"), code: codeProductionName},
		"encoded in Secret": {
			objects: secret + "data: {url: YS5zaG9wLmRiLmV4YW1wbGUuY29t}}", copySecrets: []string{"own"}, code: codeProductionName,
		},
		"hostAliases": {podSpec: "{hostAliases: [{ip: 10.1.0.4, hostnames: [db]}]}", code: codeProductionName},
		"ExternalName": {
			objects: "{apiVersion: v1, kind: Service, metadata: {name: x}, spec: {type: ExternalName, externalName: db.test}}",
			code:    codeProductionName,
		},
		"hostNetwork":         {podSpec: "{hostNetwork: true}", code: codeHostAccess},
		"privileged":          {podSpec: "{containers: [{name: db, securityContext: {privileged: true}}]}", code: codeHostAccess},
		"hostPath":            {podSpec: "{volumes: [{name: v, hostPath: {path: /mnt}}]}", code: codeExternalVolume},
		"NFS":                 {podSpec: "{volumes: [{name: v, nfs: {server: nas, path: /backups}}]}", code: codeExternalVolume},
		"external Secret":     {podSpec: usesSecret, code: codeProductionSecret},
		"allowed Secret":      {podSpec: usesSecret, copySecrets: []string{"users"}},
		"Secret volume":       {podSpec: "{volumes: [{name: v, secret: {secretName: quorate-shop-ca}}]}", code: codeProductionSecret},
		"optional Secret":     {podSpec: "{volumes: [{name: v, secret: {secretName: users, optional: true}}]}"},
		"password":            {objects: secret + "stringData: {password: a}}", code: codeProductionSecret},
		"private key":         {objects: privateKey, code: codeProductionSecret},
		"allowed private key": {objects: privateKey, copySecrets: []string{"own"}},
		"external ConfigMap":  {podSpec: "{volumes: [{name: v, configMap: {name: settings}}]}", code: codeExternalConfigMap},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test := mustPrepare(t, userBaseFiles(c.objects, c.podSpec), Options{CopySecrets: c.copySecrets})
			assert.Equal(t, refusalCodes(test), c.code, "%v", test.Report.Refusals)
			_, unsafe := errors.AsType[failure.UnsafePlanError](test.RefusalError())
			assert.Equal(t, unsafe, c.code != "")
		})
	}
}

func TestProfileWithProductionAddressIsRefused(t *testing.T) {
	t.Parallel()
	files := userBaseFiles("", "")
	files["profile/profile.yaml"] = "# shop.db.example.com\n" + testProfile
	assert.Equal(t, refusalCodes(mustPrepare(t, files, Options{})), "")
	files["profile/profile.yaml"] = strings.Replace(testProfile, "dbctl, clear", "dbctl, clear, --host=join-0.shop.db.example.com", 1)
	assert.Equal(t, refusalCodes(mustPrepare(t, files, Options{})), codeProductionName)
}

func TestOnlySecretsThatThePodsUseAreCopied(t *testing.T) {
	t.Parallel()
	files := userBaseFiles("", "{imagePullSecrets: [{name: registry}]}")
	copied, _ := mustPrepare(t, files, Options{}).isolated.secretsToCopy()
	assert.Equal(t, len(copied), 0)
	copied, _ = mustPrepare(t, files, Options{CopySecrets: []string{"registry"}}).isolated.secretsToCopy()
	assert.DeepEqual(t, copied, []string{"registry"})
	_, err := prepare(t, files, Options{CopySecrets: []string{"quorate-shop-ca"}})
	_, invalid := errors.AsType[failure.InvalidInputError](err)
	assert.Assert(t, invalid, err)
}

func TestObjectsHaveNoEffectOutsideTheNamespace(t *testing.T) {
	t.Parallel()
	test := mustPrepare(t, userBaseFiles(`
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: foreign}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: foreign}, roleRef: {kind: ClusterRole, name: foreign}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: foreign}}
---
{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {name: foreign}}
---
{apiVersion: example.com/v1, kind: Service, metadata: {name: foreign}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: foreign}, spec: {podSelector: {}, egress: [{}]}}
---
apiVersion: v1
kind: Service
metadata: {name: public, annotations: {external-dns.alpha.kubernetes.io/hostname: foreign.example.com}, finalizers: [foreign]}
spec: {type: LoadBalancer, clusterIP: 10.96.0.80, externalIPs: [192.0.2.1], ports: [{port: 7000, nodePort: 30700}]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: extra}
spec: {volumeName: foreign, dataSource: {kind: VolumeSnapshot, name: foreign}, resources: {requests: {storage: 1Ti}}}
`, "{priorityClassName: foreign, serviceAccountName: foreign, containers: [{name: db, ports: [{containerPort: 7000, hostPort: 7000}], "+
		"resources: {limits: {cpu: '8', memory: 256Mi}}}]}"), Options{})
	assert.Equal(t, refusalCodes(test), "")
	objects := test.preview.Desired["c1"]
	assert.Assert(t, !strings.Contains(toJSON(t, objects), "foreign"), toJSON(t, objects))
	for _, ref := range lists.Map(objects, planner.RefOf) {
		assert.Check(t, ref.Namespace == scratchName || ref.Kind == "Namespace" && ref.Name == scratchName, ref)
	}
	assert.Equal(t, toJSON(t, test.findObject("Service", "public")["spec"]), `{"ports":[{"port":7000}]}`)
	set := child(test.findObject("StatefulSet", "shop"), "spec")
	container := children(child(set, "template", "spec"), "containers")[0]
	assert.Equal(t, toJSON(t, container["ports"]), `[{"containerPort":7000}]`)
	assert.Equal(t, toJSON(t, container["resources"]), `{"limits":{"cpu":"8","memory":"256Mi"},"requests":{"cpu":"100m"}}`)
	assert.Equal(t, child(children(set, "volumeClaimTemplates")[0], "spec", "resources", "requests")["storage"], "1Gi")
	assert.DeepEqual(t, lists.SortedUnique(test.isolated.storageClasses), []string{"", "fast"})
	assert.Assert(t, test.findObject("NetworkPolicy", scratchName+"-egress") != nil)
}

const builtinTopology = topologyHeader + `  profile: etcd
  image: etcd:v3.6.16
  membership: dynamic
  storage: {size: 100Gi, className: fast}
`

func TestScratchTopologySharesNothingWithProduction(t *testing.T) {
	t.Parallel()
	topology := strings.Replace(builtinTopology, "publish: [", "authorities: ['192.0.2.9:53']\n    publish: "+
		"[{rfc2136: {server: '192.0.2.9:53', keyName: k, keyEnv: KEY}}, ", 1) + `
  tls: {mode: cert-manager, issuer: {name: company}}
  scaleInProtection: enabled
  rollout: {requireBackup: 1h, backupCommand: [latest-backup], approve: [r2], windows: [{from: "01:00", to: "02:00"}]}
`
	test := mustPrepare(t, map[string]string{"topology.yaml": topology}, Options{Cluster: "c2"})
	scratch := test.preview.Topology
	assert.DeepEqual(t, lists.Map(scratch.Replicas(), func(r regions.Replica) string { return r.ID.String() }),
		[]string{"c2/" + scratchName + "-0", "c2/" + scratchName + "-1", "c2/" + scratchName + "-2"})
	assert.Equal(t, scratch.Spec.TLS.Mode, regions.TLSBuiltin)
	assert.Equal(t, len(test.Commands), 0)
	assert.Equal(t, len(test.Report.Notes), 0, "objects were dropped: %v", test.Report.Notes)
	everything := toJSON(t, []any{scratch, test.preview.Desired})
	for _, text := range []string{"shop", `"prod"`, "192.0.2.9", "company", "latest-backup", "01:00", "10.97.0.53", "100Gi", "scaleIn"} {
		assert.Check(t, !strings.Contains(everything, text), text)
	}
}

func TestPatchesApplyToTheRenamedObjects(t *testing.T) {
	t.Parallel()
	label := func(key string) string {
		return "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: shop}, spec: {template: {metadata: {labels: {" + key +
			": x}}}}}"
	}
	test := mustPrepare(t, map[string]string{
		"topology.yaml": builtinTopology + `  components: [extra]
  patches:
    - {patch: "` + label("inline") + `"}
    - {path: patch.yaml}
    - {target: {kind: StatefulSet, name: "sh.*"}, patch: "` + label("pattern") + `"}
    - {target: {kind: StatefulSet, labelSelector: app.kubernetes.io/instance=shop}, patch: "` + label("selector") + `"}
    - {target: {name: shop-public}, patch: "- {op: add, path: /metadata/labels/patched, value: x}"}
`,
		"patch.yaml":       label("file"),
		"extra/patch.yaml": label("component"),
		"extra/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nresources: [own.yaml]\n" +
			"patches: [{path: patch.yaml}]",
		"extra/own.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: shop}}",
	}, Options{})
	labels := child(test.findObject("StatefulSet", scratchName), "spec", "template", "metadata", "labels")
	for _, key := range []string{"inline", "file", "pattern", "selector", "component"} {
		assert.Equal(t, labels[key], "x", key)
	}
	assert.Equal(t, child(test.findObject("Service", scratchName+"-public"), "metadata", "labels")["patched"], "x")
	assert.Equal(t, child(test.findObject("Service", scratchName), "metadata", "labels")["patched"], nil)
	assert.Assert(t, test.findObject("ConfigMap", "shop") != nil)
}

func TestTopologyWithoutInClusterDNSNeedsImages(t *testing.T) {
	t.Parallel()
	files := map[string]string{"topology.yaml": `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: shop}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.1
  storage: {size: 100Gi, className: fast}
  locality: {zone: statefulSetPerZone}
  dns: {zone: shop.db.example.com, authorities: ["192.0.2.9:53"]}
  regions: [{name: r1, clusters: [{name: c1, replicas: 6, zones: [a, b, c]}]}]
`}
	_, err := prepare(t, files, Options{})
	_, invalid := errors.AsType[failure.InvalidInputError](err)
	assert.Assert(t, invalid, err)

	scratch := mustPrepare(t, files, Options{DNSImage: "quorate:v1", ForwarderImage: "coredns:v1.15.0"}).preview.Topology
	assert.Equal(t, len(scratch.Replicas()), 3)
	assert.Equal(t, len(scratch.PoolNames()), 1)
	for _, pod := range []string{"10.0.0.1", "100.64.3.4", "192.0.2.52"} {
		assert.Check(t, slices.ContainsFunc(scratch.OrderedClusters()[0].PodCIDRs, func(cidr string) bool {
			return netip.MustParsePrefix(cidr).Contains(netip.MustParseAddr(pod))
		}), pod)
	}
}
