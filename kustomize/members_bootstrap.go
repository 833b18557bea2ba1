package kustomize

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// BootstrapMemberList returns the member list with which the replicas bootstrap the database.
func BootstrapMemberList(t *regions.Topology, p profiles.Profile) regions.MemberList {
	if p.Members.StartupState {
		ids := lists.Map(t.MemberReplicas(), func(r regions.Replica) regions.ReplicaID { return r.ID })
		return t.WithInitialState(regions.BootstrappingState(ids, StartupListEntries(t, p, ids)))
	}
	entries := lists.Map(replicaDNSNames(t), func(host string) string { return p.Members.FormatListEntry(host, p.SeedPort) })
	return regions.BootstrapMemberList(entries)
}

// StartupListEntries returns the replicas' entries in the member list of a startup state.
func StartupListEntries(t *regions.Topology, p profiles.Profile, ids []regions.ReplicaID) []string {
	return lists.Map(ids, func(id regions.ReplicaID) string {
		entry := t.ExpandReplicaID(cmp.Or(p.Members.ListEntry, "{host}"), id)
		return profiles.ExpandPlaceholders(entry, id.Pod()+"."+id.Cluster+"."+normalizedDNSZone(t), p.SeedPort)
	})
}

// BootstrapFilePath returns the path of the ConfigMap manifest that enables bootstrapping in a manual installation. No overlay includes it,
// because every apply would re-enable bootstrapping.
func BootstrapFilePath(cluster string) string { return path.Join("founding", cluster+".yaml") }

const bootstrapConfigMapFormat = `%[1]s
#
# Allows the replicas in cluster %[2]s to bootstrap the database. It is only needed to
# install without quorate: create it once (kubectl create -f), and do not let Argo CD
# or Flux apply it. While it has these values, replicas with empty volumes will
# bootstrap a separate database. Once all members have started, disable bootstrapping
# in every cluster with quorate apply, or with:
#
#   kubectl -n %[3]s patch configmap %[4]s -p '{"data":{%[5]s}}'
apiVersion: v1
kind: ConfigMap
metadata:
  name: %[4]s
  namespace: %[3]q
data:
  %[6]s: %[7]s
%[8]s`

// renderBootstrapFiles does nothing unless quorate manages the member list.
func renderBootstrapFiles(files map[string][]byte, t *regions.Topology, p profiles.Profile) {
	if !t.HasDynamicMembership() {
		return
	}
	list, closed := BootstrapMemberList(t, p), t.ClosedMemberList()
	data, patch := "", fmt.Sprintf("%q:%q", regions.MemberStateKey, closed.State)
	for _, key := range slices.Sorted(maps.Keys(list.ConfigMapData())) {
		if key != regions.MemberStateKey {
			data += fmt.Sprintf("  %s: %q\n", key, list.ConfigMapData()[key])
			patch += fmt.Sprintf(",%q:%q", key, closed.ConfigMapData()[key])
		}
	}
	for _, c := range t.OrderedClusters() {
		files[BootstrapFilePath(c.Name)] = fmt.Appendf(nil, bootstrapConfigMapFormat, generatedFileHeader(t), c.Name, c.Namespace,
			regions.MemberListName(t.Metadata.Name), patch, regions.MemberStateKey, list.State, data)
	}
}

// memberListConfigMapName returns "" unless quorate manages the member list.
func memberListConfigMapName(t *regions.Topology) string {
	if !t.HasDynamicMembership() {
		return ""
	}
	return regions.MemberListName(t.Metadata.Name)
}
