package simulator

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing/fstest"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions"
)

// adoptedDatabase is a database that was installed in east without quorate, from single-cluster manifests.
type adoptedDatabase struct {
	base        string // a key of adoptedContainerCommands
	multiRegion bool
	survive     string
	size        string // the volume size; defaults to 1Gi
	tls         string // the content of spec.tls; empty disables TLS
}

// adoptedBasePrefix marks the bases of adopted databases, whose overlays are really rendered and built with kustomize.
const adoptedBasePrefix = "./own/"

// adoptedContainerCommands is each base's container command. The -spread variants are rewritten for spec.spread.
var adoptedContainerCommands = map[string]string{
	"etcd": `
          command: [/usr/local/bin/etcd]
          args:
            - --name=member-$(POD)
            - --data-dir=/data
            - --listen-peer-urls=http://0.0.0.0:2380
            - --advertise-client-urls=http://$(POD).peers:2379
            - --initial-advertise-peer-urls=http://$(POD).peers:2380
            - --initial-cluster=member-bank-0=http://bank-0.peers:2380,member-bank-1=http://bank-1.peers:2380
          env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]`,
	"etcd-spread": `
          command: [/usr/local/bin/etcd]
          args: [--data-dir=/data]`,
	"secure": `
          command: [/usr/local/bin/etcd]
          args:
            - --name=$(POD)
            - --listen-peer-urls=https://0.0.0.0:2380
            - --advertise-client-urls=https://$(POD).peers.bank.svc.cluster.local:2379
            - --initial-advertise-peer-urls=https://$(POD).peers.bank.svc.cluster.local:2380
            - --peer-cert-file=/peer/tls.crt
          env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]`,
	"secure-spread": `
          command: [/usr/local/bin/etcd, --peer-cert-file=/peer/tls.crt]`,
	"anywhere-spread": `
          command: [/usr/local/bin/etcd, --peer-cert-file=/peer/tls.crt, --peer-skip-client-san-verification]`,
	"allowed-spread": `
          command: [/usr/local/bin/etcd, --peer-cert-file=/peer/tls.crt, --peer-cert-allowed-cn=another]`,
	"probed-spread": `
          command: [/usr/local/bin/etcd]
          livenessProbe: {httpGet: {path: /health, port: 2379}}`,
	"variables": `
          command: [/usr/local/bin/etcd]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: ETCD_NAME, value: $(POD)}
            - {name: ETCD_ADVERTISE_CLIENT_URLS, value: "http://$(POD).peers.bank.svc.cluster.local:2379"}
            - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(POD).peers.bank.svc.cluster.local:2380"}`,
	"variables-spread": `
          command: [/usr/local/bin/etcd]`,
	"cockroachdb": `
          command: [bash, -ec, "exec /cockroach/cockroach start --insecure --advertise-host $(hostname -f) --join bank-0.peers"]`,
	"cluster-name": `
          command: [bash, -ec, "exec /cockroach/cockroach start --insecure --cluster-name bank --advertise-host $(hostname -f) --join a"]`,
	"cluster-name-variable": `
          command: [/cockroach/cockroach, start, --insecure, --cluster-name=$(NAME), --advertise-host=$(POD).peers.bank.svc.cluster.local]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAME, valueFrom: {configMapKeyRef: {name: settings, key: name}}}`,
	"locality-file-spread": `
          command: [/cockroach/cockroach, start, --insecure, --advertise-addr=$(QUORATE_HOST), --join=$(QUORATE_JOIN),
            --locality=$(QUORATE_LOCALITY), --locality-file=/etc/locality]`,
	"cockroachdb-spread": `
          command: [/cockroach/cockroach, start, --insecure, --advertise-addr=$(QUORATE_HOST), --join=$(QUORATE_JOIN),
            --locality=$(QUORATE_LOCALITY)]`,
}

const adoptedManifestsTemplate = `apiVersion: v1
kind: Service
metadata: {name: peers}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: db}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bank}
spec:
  serviceName: peers
  podManagementPolicy: %s
  selector: {matchLabels: {app: db}}
  volumeClaimTemplates:
    - {metadata: {name: data}, spec: {storageClassName: standard, resources: {requests: {storage: %s}}}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
        - name: db
          image: any%s
`

// adoptedEtcd and adoptedCockroach return topologies as `quorate adopt` generates them.
func adoptedEtcd(n int) testTopology {
	return testTopology{
		database: "etcd", image: etcdImageV1, replicas: map[string]int{"east": n},
		adopted: &adoptedDatabase{base: "etcd", survive: "failure: node"},
	}
}

func adoptedCockroach(n int) testTopology {
	return testTopology{image: imageV1, replicas: map[string]int{"east": n}, adopted: &adoptedDatabase{
		base:    "cockroachdb",
		survive: "failure: node, voters: 3",
	}}
}

func (w testTopology) withAdoptedEdit(change func(*adoptedDatabase)) testTopology {
	w.adopted = new(*w.adopted)
	change(w.adopted)
	return w
}

// withCrossClusterDNSNames enables spec.spread, which gives the same replicas names in the DNS zone.
func (w testTopology) withCrossClusterDNSNames() testTopology {
	return w.withAdoptedEdit(func(o *adoptedDatabase) { o.multiRegion = true })
}

// expandedToRegions distributes the replicas over three regions, with the goal of surviving the loss of one.
func (w testTopology) expandedToRegions(east, west, north int) testTopology {
	return w.withCrossClusterDNSNames().withReplicas(east, west, north).withAdoptedEdit(func(o *adoptedDatabase) {
		if o.survive = "failure: region"; w.database == "" {
			o.survive += ", voters: 5, whileUpdating: node"
		}
	})
}

func (w testTopology) adoptedTopologyYAML() string {
	base, more := w.adopted.base, `advertised: "{pod}.peers.{namespace}.svc.{domain}"`
	switch {
	case w.adopted.multiRegion && w.database == "etcd":
		base, more = base+"-spread", "spread: enabled\n  membership: dynamic"
	case w.adopted.multiRegion:
		base, more = base+"-spread", "spread: enabled"
	case base == "etcd":
		more = `advertised: "{pod}.peers"`
	}
	if w.adopted.size != "" {
		base += "/" + w.adopted.size
	}
	text := fmt.Sprintf(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: %s
  base: %s
  %s
  image: %s
  container: db
  survive: {%s}
  tls: {%s}
  locality: {zone: none}
  dns: {zone: bank.example.com, authorities: ["10.0.0.53:53"]}
  rollout: {canary: {replicas: 1, soak: 2m}, soak: 30s, timeout: 5m}
  regions:
`, w.profileName(), adoptedBasePrefix+base, more, w.image, w.adopted.survive, cmp.Or(w.adopted.tls, "mode: disabled"))
	for _, name := range slices.Sorted(maps.Keys(w.replicas)) {
		text += fmt.Sprintf("    - {name: r-%s, clusters: [{name: %[1]s, replicas: %d, zones: [%[1]s-a, %[1]s-b, %[1]s-c]}]}\n", name,
			w.replicas[name])
	}
	return text
}

// builtOverlayCache holds the objects of each built overlay, by a hash of its files. A build takes longer than most simulated runs.
var builtOverlayCache, overlayHashSeed = sync.Map{}, maphash.MakeSeed()

// renderAndBuildOverlays returns the objects of each cluster. A base whose name ends in /SIZE has volumes of that size.
func renderAndBuildOverlays(topology *regions.Topology, opts simulatorOptions) map[string][]map[string]any {
	base, size, sized := strings.Cut(strings.TrimPrefix(topology.Spec.Base, adoptedBasePrefix), "/")
	if !sized {
		size = "1Gi"
	}
	policy := map[bool]string{true: "OrderedReady", false: "Parallel"}[opts.ordered]
	var userBase fs.FS
	if topology.Spec.Base != "" {
		userBase = fstest.MapFS{
			"kustomization.yaml": {Data: []byte("resources: [all.yaml]\n")},
			"all.yaml":           {Data: fmt.Appendf(nil, adoptedManifestsTemplate, policy, size, adoptedContainerCommands[base])},
		}
	}
	r := mustValue(kustomize.Render(topology, cachedProfile(topology), userBase))
	out, files := map[string][]map[string]any{}, uint64(0)
	for name, content := range r.Files {
		files += maphash.String(overlayHashSeed, fmt.Sprint(name, "/", maphash.Bytes(overlayHashSeed, content)))
	}
	for _, overlay := range r.Overlays {
		key := fmt.Sprint(overlay.Dir, "/", files)
		objects, found := builtOverlayCache.Load(key)
		if !found {
			objects = mustValue(build.Objects(mustValue(build.Build(r.Files, overlay.Dir))))
			builtOverlayCache.Store(key, objects)
		}
		for _, object := range objects.([]map[string]any) {
			out[overlay.Cluster] = append(out[overlay.Cluster], deepCopy(object).(map[string]any))
		}
	}
	return out
}

func mustValue[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
