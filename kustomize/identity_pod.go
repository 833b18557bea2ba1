package kustomize

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// The paths at which every container mounts the identity ConfigMap.
const (
	identityMountPath = "/etc/quorate/identity"
	replicaIDFilePath = "/etc/quorate/replica-id"
)

// podAdditions are the list entries that spec.identity adds to the pod template of one pool. They must not depend on replica counts or
// on other clusters, so that scaling restarts no pod.
type podAdditions struct {
	env, mounts    []map[string]any // for every container and init container
	databaseMounts []map[string]any // for the database container only
	databaseEnv    []map[string]any
	volumes        []map[string]any
}

func identityAdditions(t *regions.Topology, p profiles.Profile, c regions.Cluster, pool string) podAdditions {
	a := podAdditions{
		env: identityVariables(t, p, c, pool),
		mounts: []map[string]any{
			{"name": regions.IdentityVolume, "mountPath": identityMountPath, "readOnly": true},
			// The kubelet does not start a container whose subPathExpr has an empty variable. Without the pod index label, the pod
			// therefore fails instead of running with a truncated QUORATE_REPLICA_ID.
			{
				"name": regions.IdentityVolume, "mountPath": replicaIDFilePath, "readOnly": true,
				"subPathExpr": pool + "-$(QUORATE_ORDINAL)" + replicaIDKeySuffix,
			},
		},
		volumes: []map[string]any{
			{"name": regions.IdentityVolume, "configMap": map[string]any{"name": regions.IdentityConfigMapName(t.Metadata.Name)}},
		},
	}
	for _, key := range p.GeneratedSecrets {
		source := map[string]any{"secretKeyRef": map[string]any{"name": regions.GeneratedSecretName(t.Metadata.Name), "key": key}}
		a.databaseEnv = append(a.databaseEnv, map[string]any{"name": key, "valueFrom": source})
	}
	if t.MountsCertificates() {
		a.databaseMounts = append(a.databaseMounts,
			map[string]any{"name": regions.CertificatesVolume, "mountPath": t.CertificatesDirectory(), "readOnly": true})
		a.volumes = append(a.volumes, certificatesVolume(t, p, c))
	}
	return a
}

// identityVariables returns the variables in dependency order. Those that own/spread.yaml also sets have the same values.
func identityVariables(t *regions.Topology, p profiles.Profile, c regions.Cluster, pool string) []map[string]any {
	zone := normalizedDNSZone(t)
	env := []map[string]any{
		fieldVariable("QUORATE_POD", "metadata.name"),
		fieldVariable("QUORATE_ORDINAL", "metadata.labels['"+appsv1.PodIndexLabel+"']"),
		literalVariable("QUORATE_CLUSTER", c.Name),
		literalVariable("QUORATE_REGION", t.RegionOf(c.Name)),
		literalVariable("QUORATE_DNS_ZONE", zone),
		literalVariable("QUORATE_HOST", "$(QUORATE_POD)."+c.Name+"."+zone),
		literalVariable("QUORATE_SEEDS", strings.Join(seedHostNames(zone), ",")),
		configMapVariable("QUORATE_PEERS", regions.IdentityConfigMapName(t.Metadata.Name), joinedPeersKey),
	}
	if p.Members.StartupState { // variables, because the kubelet reads them at every container start, while mounted files lag
		for _, v := range regions.StartupVariables() {
			env = append(env, configMapVariable(v[0], regions.MemberListName(t.Metadata.Name), v[1]))
		}
	}
	if p.Members.InitialStateVariable {
		env = append(env, configMapVariable("QUORATE_INITIAL_STATE", regions.MemberListName(t.Metadata.Name),
			regions.MemberInitialStateKey))
	}
	if p.SeedPort != 0 {
		env = append(env, literalVariable("QUORATE_JOIN", seedAddressList(zone, p.SeedPort)))
	}
	if t.Spec.Locality.Zone == "podLabel" {
		env = append(env, fieldVariable("QUORATE_ZONE", "metadata.labels['"+topologyZoneLabel+"']"))
	}
	if base, found := t.NumericID(regions.ReplicaID{Cluster: c.Name, Pool: pool}); found && t.HasReplicaIDVariable() {
		// The ordinal replaces the base's last digit, which is 0.
		env = append(env, literalVariable("QUORATE_REPLICA_ID", strings.TrimSuffix(strconv.Itoa(base), "0")+"$(QUORATE_ORDINAL)"))
	}
	return env
}

func literalVariable(name, value string) map[string]any {
	return map[string]any{"name": name, "value": value}
}

func fieldVariable(name, fieldPath string) map[string]any {
	return map[string]any{"name": name, "valueFrom": map[string]any{"fieldRef": map[string]any{"apiVersion": "v1", "fieldPath": fieldPath}}}
}

func configMapVariable(name, configMap, key string) map[string]any {
	return map[string]any{"name": name, "valueFrom": map[string]any{"configMapKeyRef": map[string]any{"name": configMap, "key": key}}}
}

// certificatesVolume is the volume of the shared template "certificates", for a user base.
func certificatesVolume(t *regions.Topology, p profiles.Profile, c regions.Cluster) map[string]any {
	mode := 0o444 // the image's user is unknown
	if p.Certificates.ReadableBy == profiles.ReadableByGroup {
		mode = 0o440
	}
	secret := regions.CertificatesName(t.Metadata.Name)
	if !t.UsesCertManager() {
		source := map[string]any{"secretName": secret, "defaultMode": mode}
		return map[string]any{"name": regions.CertificatesVolume, "secret": source}
	}
	sources := []map[string]any{{"secret": map[string]any{"name": secret}}}
	for _, issued := range certManagerCertificates(t, c, p) {
		sources = append(sources, map[string]any{"secret": map[string]any{"name": issued.Name, "items": []map[string]any{
			{"key": "tls.crt", "path": issued.File + ".crt"}, {"key": "tls.key", "path": issued.File + ".key"},
		}}})
	}
	return map[string]any{"name": regions.CertificatesVolume, "projected": map[string]any{"sources": sources, "defaultMode": mode}}
}

// databaseContainerOf returns the name of the container that gets databaseMounts and databaseEnv, or "" if there are none.
func (a podAdditions) databaseContainerOf(t *regions.Topology, p profiles.Profile, sts map[string]any) (string, error) {
	if len(a.databaseMounts)+len(a.databaseEnv) == 0 {
		return "", nil
	}
	names := lists.Map(podContainers(sts), func(c map[string]any) string { return fmt.Sprint(c["name"]) })
	return chooseDatabaseContainer(objectName(sts), cmp.Or(t.Spec.Container, p.Container), names)
}
