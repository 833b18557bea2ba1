package manifest

import (
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const crossClusterTopology = `{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: {
  profile: generic, base: ./base, namespace: data, dns: {zone: db.internal}, regions: [
    {name: r1, clusters: [{name: c1, replicas: 2, podCIDRs: [10.1.0.0/16]}]},
    {name: r2, clusters: [{name: c2, replicas: 1, podCIDRs: [10.2.0.0/16]}]}]}}`

// crossClusterCase is a StatefulSet db with a headless Service. The text CLUSTER_NUMBER differs between the clusters.
type crossClusterCase struct {
	env, script, config string
	objects             []string
	topology            []string // pairs of old and new text
	want                []string
}

func (c crossClusterCase) check(t *testing.T) regions.Problems {
	t.Helper()
	topology, problems := load.Parse([]byte(strings.NewReplacer(c.topology...).Replace(crossClusterTopology)), "")
	assert.Assert(t, len(problems.Errors()) == 0, problems)
	documents := append([]string{
		`{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {clusterIP: None, selector: {app: db}}}`,
		`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {serviceName: db, template: {
		  metadata: {labels: {app: db}, annotations: {service: db}},
		  spec: {volumes: [{name: conf, configMap: {name: conf}}], containers: [{name: db, args: ['` + c.script + `'],
		    ports: [{name: peer, containerPort: 7000}, {name: client, containerPort: 80}], volumeMounts: [{name: conf, mountPath: /etc/db}],
		    env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}, ` + c.env + `]}]}}}}`,
	}, c.objects...)
	built := map[string][]map[string]any{}
	for _, cluster := range topology.OrderedClusters() {
		built[cluster.Name] = []map[string]any{{
			"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "conf"},
			"data": map[string]any{"db.conf": c.config},
		}}
		for _, text := range documents {
			var object map[string]any
			text = strings.NewReplacer("\t", "", "CLUSTER_NUMBER", cluster.Name[1:]).Replace(text)
			assert.NilError(t, yaml.Unmarshal([]byte(text), &object), text)
			built[cluster.Name] = append(built[cluster.Name], object)
		}
	}
	return CheckCrossCluster(topology, built)
}

func peerNameCases() map[string]crossClusterCase {
	local := []string{load.CodeClusterLocalPeers}
	return map[string]crossClusterCase{
		"pod in a variable":      {env: `{name: A, value: db-0.db.data.svc.cluster.local}`, want: local},
		"own name":               {script: `--advertise=$(POD).db`, want: local},
		"name from variables":    {env: `{name: SVC, value: db}`, script: `join ${POD}.${SVC}.$NS.svc`, want: local},
		"range in a command":     {script: `server http://db-{0...1}.db.data/data`, want: local},
		"Service in a ConfigMap": {config: "seeds: db.data.svc", want: local},
		"unqualified Service":    {env: `{name: discovery.seed_hosts, value: db}`, want: local},
		"own FQDN":               {script: `--name $(hostname -f)`, want: local},
		"missing ordinal":        {config: "db-2.db:7000", want: append(local, load.CodeUnknownPeer)},
		"other namespace":        {config: "db-0.db.default.svc", want: append(local, load.CodePeerNamespaceMismatch)},
		"missing in the zone":    {config: "db-1.c2.db.internal", want: []string{load.CodeUnknownPeer}},
		"no zone":                {topology: []string{"dns: {zone: db.internal},", ""}, want: []string{load.CodeNoDNSZone}},

		"name from an annotation": {
			env: `{name: SVC, valueFrom: {fieldRef: {fieldPath: "metadata.annotations['service']"}}}`, script: `$(POD).$(SVC)`, want: local,
		},
		"Service of one pod": {config: "seed: first.data.svc", want: local, objects: []string{
			`{apiVersion: v1, kind: Service, metadata: {name: first}, spec: {selector: {statefulset.kubernetes.io/pod-name: db-0}}}`,
		}},

		"names in the zone":       {config: "db-1.c1.db.internal join-0.db.internal", script: `$(POD).$(CLUSTER).db.internal`},
		"files and keys":          {config: "db.cluster.peers=3\ninclude db.conf /etc/db/*.conf", env: `{name: CLUSTER_NAME, value: db}`},
		"a comment":               {config: "# for example, db-0.db.data.svc"},
		"another Service":         {config: "peer_metrics: agent-0.agent.monitoring.svc"},
		"a client of the Service": {env: `{name: URL, value: "http://db.data.svc.cluster.local"}`},
		"Multi-Cluster Services":  {config: "seeds: db.data.svc.clusterset.local"},
		"a namespace per cluster": {config: "db-0.db.east.svc", topology: []string{"name: c1,", "name: c1, namespace: east,"}},
		"one cluster":             {config: "db-0.db.data.svc", topology: []string{"replicas: 1", "replicas: 0"}},
	}
}

func discoveryAndIDCases() map[string]crossClusterCase {
	api, id := []string{load.CodeAPIDiscovery}, []string{load.CodeIDFromOrdinal}
	const podIndex = `{fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}`
	role := func(rule string) []string {
		const head = `{apiVersion: rbac.authorization.k8s.io/v1, metadata: {name: db}, `
		return []string{
			head + `kind: Role, rules: [` + rule + `]}`,
			head + `kind: RoleBinding, roleRef: {kind: Role, name: db}, subjects: [{kind: ServiceAccount, name: default}]}`,
		}
	}
	return map[string]crossClusterCase{
		"discovery setting": {config: `retry_join = "provider=k8s"`, want: api},
		"endpoints Role":    {objects: role(`{resources: [endpoints], verbs: [get]}`), want: api},
		"shell expansion":   {script: `echo ${HOSTNAME##*-} > id`, want: id},
		"regexp":            {config: `[[ $H =~ -([0-9]+)$ ]]`, want: id},
		"pod index label":   {env: `{name: ID, valueFrom: ` + podIndex + `}`, want: id},
		"pod name":          {env: `{name: SERVER_NAME, value: $(POD)}`, want: id},
		"first pod":         {script: `[ "$POD" = "db-0" ] && bootstrap`, want: id},

		"reads its own pod":     {objects: role(`{resources: [pods], verbs: [get]}`)},
		"Role beside the seeds": {objects: role(`{resources: [pods], verbs: [list]}`), script: `--join=$(QUORATE_SEEDS)`},
		"offset per cluster":    {env: `{name: OFFSET, value: "CLUSTER_NUMBER0"}`, script: `id=$((${HOSTNAME##*-} + OFFSET))`},
		"identity variables": {
			env: `{name: QUORATE_ORDINAL, valueFrom: ` + podIndex + `},
			  {name: QUORATE_CLUSTER, value: cCLUSTER_NUMBER}, {name: QUORATE_HOST, value: $(POD).$(QUORATE_CLUSTER).db.internal}`,
			script: `--node-id=$(QUORATE_REPLICA_ID) --node-name=$(POD).$(QUORATE_CLUSTER) --advertise=$(QUORATE_HOST) $(QUORATE_SEEDS)`,
		},
	}
}

func policyCases() map[string]crossClusterCase {
	blocked, drains := []string{load.CodePolicyBlocksPeers}, []string{load.CodePDBBlocksDrains}
	policy := func(spec string) []string {
		return []string{`{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: db}, spec: {` + spec + `}}`}
	}
	budget := func(spec string) []string {
		return []string{`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: db}, spec: {selector: {}, ` + spec + `}}`}
	}
	const peers = `{from: [{podSelector: {matchLabels: {app: db}}}], ports: [{port: peer}]}`
	return map[string]crossClusterCase{
		"peers by selector":  {objects: policy(`ingress: [{ports: [{port: 80}]}, ` + peers + `]`), want: blocked},
		"namespace only":     {objects: policy(`ingress: [{from: [{podSelector: {}}]}]`), want: blocked},
		"egress":             {objects: policy(`policyTypes: [Egress], egress: [{to: [{namespaceSelector: {}}]}]`), want: blocked},
		"unrelated range":    {objects: policy(`ingress: [{from: [{ipBlock: {cidr: 192.0.2.0/24}}]}, ` + peers + `]`), want: blocked},
		"absolute budget":    {objects: budget(`minAvailable: 2`), want: drains},
		"percentage":         {objects: budget(`minAvailable: 50%`), want: drains},
		"peers by range":     {objects: policy(`ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}}], ports: [{port: 7000}]}, ` + peers + `]`)},
		"open port":          {objects: policy(`ingress: [{ports: [{port: 6000, endPort: 8000}]}, ` + peers + `]`)},
		"other pods' policy": {objects: policy(`podSelector: {matchLabels: {app: web}}`)},
		"maxUnavailable":     {objects: budget(`maxUnavailable: 1`)},
	}
}

func TestCrossClusterWarnings(t *testing.T) {
	t.Parallel()
	for _, cases := range []map[string]crossClusterCase{peerNameCases(), discoveryAndIDCases(), policyCases()} {
		for name, c := range cases {
			var codes []string
			problems := c.check(t)
			for _, p := range problems {
				codes = append(codes, p.Code)
			}
			assert.Check(t, slices.Equal(codes, c.want), "%s: got %v, want %v", name, problems, c.want)
		}
	}
}

func TestPeerWarningNamesTheObjectAndVariableButNoPassword(t *testing.T) {
	t.Parallel()
	problems := crossClusterCase{config: "routes: [tcp://admin:hunter2@db-0.db:7000]"}.check(t)
	assert.Equal(t, len(problems), 1)
	text := problems[0].String()
	assert.Check(t, strings.Contains(text, "ConfigMap conf") && strings.Contains(text, "QUORATE_SEEDS"), text)
	assert.Check(t, !strings.Contains(text, "hunter2"), text)
}
