package manifest

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// peerChecker checks how the replicas find and identify each other.
type peerChecker struct {
	topology  *regions.Topology
	workloads []*Workload
	texts     map[*Workload][]settingText
	replicas  []regions.ReplicaID
}

func newPeerChecker(t *regions.Topology, workloads []*Workload) peerChecker {
	p := peerChecker{t, workloads, map[*Workload][]settingText{}, lists.Map(t.Replicas(), func(r regions.Replica) regions.ReplicaID {
		return r.ID
	})}
	for _, w := range workloads {
		p.texts[w] = w.settingTexts()
	}
	return p
}

// peerProblem is one sign of a problem in a settingText. Its evidence quotes only a host name, because the text may contain a password.
type peerProblem struct{ code, evidence string }

// check returns one finding for each kind of problem in a StatefulSet. It skips a database whose names `quorate adopt` has determined.
func (p peerChecker) check(w *Workload) []Finding {
	if p.topology.Spec.Advertised != "" || regions.HasRegionExpansion(p.topology) {
		return nil
	}
	evidence, sources := map[string]string{}, map[string][]string{}
	add := func(source string, problems ...peerProblem) {
		for _, problem := range problems {
			evidence[problem.code] = cmp.Or(evidence[problem.code], problem.evidence)
			if !slices.Contains(sources[problem.code], source) {
				sources[problem.code] = append(sources[problem.code], source)
			}
		}
	}
	hosts := newHostChecker(p, w)
	for _, text := range p.texts[w] {
		add(text.source, hosts.check(text)...)
		if apiDiscoveryPattern.MatchString(text.raw) {
			add(text.source, peerProblem{load.CodeAPIDiscovery, "configures peer discovery through the Kubernetes API"})
		}
		add(text.source, p.checkOrdinalUse(w, text)...)
	}
	if role := w.podListingRole(); role != "" && !p.usesIdentityPeers(w) {
		add(role, peerProblem{load.CodeAPIDiscovery, "lets the pods list pods or endpoints, probably to discover their peers"})
	}
	return lists.Map(slices.Sorted(maps.Keys(evidence)), func(code string) Finding {
		effect, instruction := peerProblemAdvice(code)
		return w.newFinding(code, "", IdentityHint(p.topology, instruction), "%s %s. %s%s", sources[code][0], evidence[code], effect,
			describeOtherSources(sources[code][1:]))
	})
}

func describeOtherSources(sources []string) string {
	const shown = 3
	switch {
	case len(sources) == 0:
		return ""
	case len(sources) > shown:
		sources = append(sources[:shown:shown], fmt.Sprintf("%d more", len(sources)-shown))
	}
	return ". See also " + strings.Join(sources, ", ")
}

// peerProblemAdvice returns the effect of a problem, and how to fix it with the identity variables.
func peerProblemAdvice(code string) (effect, instruction string) {
	const usePeers = "use $(QUORATE_SEEDS) or $(QUORATE_PEERS) for the peers"
	switch code {
	case load.CodeClusterLocalPeers:
		return "Such a name resolves only within one cluster, so the replicas would not form one database",
			usePeers + " and $(QUORATE_HOST) for a replica's own address"
	case load.CodeAPIDiscovery:
		return "An API server lists only its own cluster's pods, so the replicas would not form one database", usePeers
	case load.CodeIDFromOrdinal:
		return "Pod names and ordinals repeat in every cluster, so several replicas would get the same value",
			"use $(QUORATE_REPLICA_ID) as a numeric ID, or $(QUORATE_HOST) as a name"
	}
	return "That peer will never be reachable", usePeers
}

// apiDiscoveryPattern matches the usual ways to configure discovery through the Kubernetes API.
var apiDiscoveryPattern = regexp.MustCompile(`(?i)peer_discovery_k8s|provider=k8s|kube_ping|kubernetes_?seed_?provider|` +
	`discovery[\w.-]*["']?\s*[:=]\s*["']?(k8s|kubernetes)\b|kubectl\s.*\bget\s+(pods|endpoints|endpointslices)\s+(-|$)`)

var identityPeersPattern = regexp.MustCompile(identityVariablePrefix + `(SEEDS|JOIN|PEERS|MEMBERS)|/etc/quorate/identity`)

func (p peerChecker) usesIdentityPeers(w *Workload) bool {
	return slices.ContainsFunc(p.texts[w], func(text settingText) bool { return identityPeersPattern.MatchString(text.raw) })
}

// podListingRole returns the Role or ClusterRole with which the pods' ServiceAccount can list its peers, or "".
func (w *Workload) podListingRole() string {
	account := cmp.Or(w.pods.Spec.ServiceAccountName, w.pods.Spec.DeprecatedServiceAccount, "default")
	isAccount := func(s rbacv1.Subject) bool { return s.Kind == rbacv1.ServiceAccountKind && s.Name == account }
	for _, kind := range []string{"RoleBinding", "ClusterRoleBinding"} {
		for _, binding := range decodeObjects[rbacv1.RoleBinding](w.objects, kind) { // both kinds have the same fields
			for _, role := range decodeObjects[rbacv1.Role](w.objects, binding.RoleRef.Kind) {
				if role.Name == binding.RoleRef.Name && slices.ContainsFunc(binding.Subjects, isAccount) &&
					slices.ContainsFunc(role.Rules, allowsPeerListing) {
					return binding.RoleRef.Kind + " " + role.Name
				}
			}
		}
	}
	return ""
}

// allowsPeerListing ignores "get" on pods, which a pod needs to read its own labels.
func allowsPeerListing(rule rbacv1.PolicyRule) bool {
	canList := slices.Contains(rule.Verbs, "list") || slices.Contains(rule.Verbs, rbacv1.VerbAll)
	return slices.ContainsFunc(rule.Resources, func(resource string) bool {
		return canList && (resource == "pods" || resource == "endpointslices") ||
			resource == "endpoints" && (canList || slices.Contains(rule.Verbs, "get"))
	})
}

var (
	// ordinalPattern matches shell code that extracts the ordinal from a pod name.
	ordinalPattern = regexp.MustCompile(`(?i)\$\{\w*(host|pod|name)\w*(##\*-|: *\(?-1\)?)\}|=~ *\S*-\(\[0-9\]\+\)|` +
		`(hostname|pod_?name)\b[^|\n]*\| *(rev|awk +-F *.?-|cut +-d *.?-|sed .{0,6}s.\.\*-|grep [-Eo ]+.?\[0-9\])|` +
		`\$[({]?` + identityVariablePrefix + `ORDINAL|` + ordinalValue)
	// memberNamePattern matches a setting that gives a member the pod's name. Its group is the value.
	memberNamePattern = regexp.MustCompile(`(?im)(?:server|node|member|broker)[_.-]?(?:name|id)["']?\s*[:= ]\s*["']?` +
		`([-\w]+-\*)["']?(?:[\s,;]|$)`)
	// firstPodPattern matches a shell test for the pod with ordinal 0. Its groups are the pool's name on each side.
	firstPodPattern = regexp.MustCompile(`([-\w]+)-\*["']? +(?:==?|!=) +["']?([-\w]+)-0\b`)
	integerPattern  = regexp.MustCompile(`^\w+=\d+$`)
)

// checkOrdinalUse reports a text that derives a member's identity from the pod, if the pool spans clusters.
func (p peerChecker) checkOrdinalUse(w *Workload, text settingText) []peerProblem {
	pool, evidence := objectName(w.statefulSet), ""
	hasPodName := func(match []string) bool { return match[1] == w.anyPodName() }
	comparesPods := func(match []string) bool { return match[1] == pool && match[2] == pool }
	switch {
	case strings.Contains(text.raw, identityVariablePrefix+"REPLICA_ID"):
		return nil
	case slices.ContainsFunc(memberNamePattern.FindAllStringSubmatch(text.expanded, -1), hasPodName):
		evidence = "uses the pod's name as the member's name"
	case slices.ContainsFunc(firstPodPattern.FindAllStringSubmatch(text.expanded, -1), comparesPods) && !p.variesByCluster(w, text):
		evidence = "gives pod " + pool + "-0 a special role"
	case ordinalPattern.MatchString(text.raw) && !p.variesByCluster(w, text):
		evidence = "uses the pod's ordinal"
	}
	if evidence == "" || len(p.samePool(w)) < 2 {
		return nil
	}
	return []peerProblem{{load.CodeIDFromOrdinal, evidence}}
}

// samePool returns the workload's StatefulSet in every cluster in which it has replicas.
func (p peerChecker) samePool(w *Workload) []*Workload {
	return lists.Filter(p.workloads, func(other *Workload) bool { return objectName(other.statefulSet) == objectName(w.statefulSet) })
}

// variesByCluster reports whether the text, or an integer variable that may be an offset for the ordinal, differs between clusters.
func (p peerChecker) variesByCluster(w *Workload, text settingText) bool {
	relevant := func(of *Workload) []string {
		texts := lists.Filter(p.texts[of], func(t settingText) bool { return t.source == text.source || integerPattern.MatchString(t.raw) })
		return lists.Map(texts, func(t settingText) string { return t.raw })
	}
	own := relevant(w)
	return strings.Contains(text.raw, identityVariablePrefix+"CLUSTER") ||
		slices.ContainsFunc(p.samePool(w), func(other *Workload) bool { return !slices.Equal(own, relevant(other)) })
}
