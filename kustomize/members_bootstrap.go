package kustomize

import (
	"fmt"
	"path"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// BootstrapMemberList returns the member list with which the replicas bootstrap the database.
func BootstrapMemberList(t *regions.Topology, p Profile) regions.MemberList {
	entries := lists.Map(replicaDNSNames(t), func(host string) string { return p.Members.ListEntry(host, p.SeedPort) })
	return regions.BootstrapMemberList(entries)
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
#   kubectl -n %[3]s patch configmap %[4]s -p '{"data":{"%[5]s":"%[9]s","%[7]s":"%[10]s"}}'
apiVersion: v1
kind: ConfigMap
metadata:
  name: %[4]s
  namespace: %[3]q
data:
  %[5]s: %[6]s
  %[7]s: %[8]q
`

// renderBootstrapFiles does nothing unless quorate manages the member list.
func renderBootstrapFiles(files map[string][]byte, t *regions.Topology, p Profile) {
	if !t.HasDynamicMembership() {
		return
	}
	list, closed := BootstrapMemberList(t, p), regions.ClosedMemberList()
	for _, c := range t.OrderedClusters() {
		files[BootstrapFilePath(c.Name)] = fmt.Appendf(nil, bootstrapConfigMapFormat, generatedFileHeader(t), c.Name, c.Namespace,
			regions.MemberListName(t.Metadata.Name), regions.MemberStateKey, list.State, regions.MemberListKey, list.List,
			closed.State, closed.List)
	}
}

// memberListConfigMapName returns "" unless quorate manages the member list.
func memberListConfigMapName(t *regions.Topology) string {
	if !t.HasDynamicMembership() {
		return ""
	}
	return regions.MemberListName(t.Metadata.Name)
}
