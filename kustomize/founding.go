package kustomize

import (
	"fmt"
	"path"

	"quorate.dev/quorate/regions"
)

// FoundingList returns the member list with which the replicas bootstrap the database.
func FoundingList(t *regions.Topology, p Profile) regions.MemberList {
	var entries []string
	for _, host := range replicaNames(t) {
		entries = append(entries, p.Members.Entry(host, p.SeedPort))
	}
	return regions.FoundingList(entries)
}

// FoundingFile returns the path of the ConfigMap manifest that enables bootstrapping in a manual installation. No overlay includes it,
// because every apply would re-enable bootstrapping.
func FoundingFile(cluster string) string { return path.Join("founding", cluster+".yaml") }

const foundingText = `%[1]s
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

// renderFounding does nothing unless quorate manages the member list.
func renderFounding(files map[string][]byte, t *regions.Topology, p Profile) {
	if !t.RunsListMembers() {
		return
	}
	list, closed := FoundingList(t, p), regions.ClosedList()
	for _, c := range t.OrderedClusters() {
		files[FoundingFile(c.Name)] = fmt.Appendf(nil, foundingText, baseHeader(t), c.Name, c.Namespace,
			regions.MemberListName(t.Metadata.Name), regions.MemberStateKey, list.State, regions.MemberListKey, list.List,
			closed.State, closed.List)
	}
}

// memberList returns "" unless quorate manages the member list.
func memberList(t *regions.Topology) string {
	if !t.RunsListMembers() {
		return ""
	}
	return regions.MemberListName(t.Metadata.Name)
}
