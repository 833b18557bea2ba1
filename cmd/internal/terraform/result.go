// Package terraform builds the result of `quorate terraform external`. Terraform stores the whole result in its state, so no key may
// depend on a Secret value.
package terraform

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/accounts"
	"quorate.dev/quorate/regions"
)

// DesiredState returns the result keys that depend only on the deployment's files. Call it before the clusters are observed, because
// observation adds cluster state to the desired objects.
func DesiredState(in planner.Input) map[string]string {
	objects := withoutSecretNameHashes(in.Desired)
	plan := planner.Build(planner.Input{Topology: withoutInlinePatches(in.Topology), Profile: in.Profile, Desired: objects, Offline: true})
	result := map[string]string{
		"schema_version": "1", "deployment": plan.Deployment,
		"wanted": plan.Digest, "profile": in.Profile.Digest(), "secret_keys": secretKeysDigest(objects),
	}
	result["digest"] = fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(result["wanted"]+result["profile"]+result["secret_keys"])))
	clusters, _ := json.Marshal(Locations(in.Topology)) // strings can always be encoded
	result["namespace"], result["clusters"] = in.Topology.Spec.Namespace, string(clusters)
	result["statefulsets"] = strings.Join(in.Topology.PoolNames(), ",")
	maps.Copy(result, connectionDetails(in.Topology, in.Profile, in.Desired))
	secrets, uris := map[string]string{}, map[string]string{}
	for _, role := range in.Topology.Spec.Roles {
		secrets[role.Name] = regions.ConnectionSecretName(in.Topology.Metadata.Name, role.Name)
		uris[role.Name] = accounts.Deployment{Topology: in.Topology, Desired: in.Desired}.URI(role)
	}
	for key, byRole := range map[string]map[string]string{"connection_secrets": secrets, "role_connection_strings": uris} {
		text, _ := json.Marshal(byRole)
		result[key] = string(text)
	}
	return result
}

// RenewalPeriod returns the current quarter, or "" if quorate issues no certificates. A rollout in each quarter renews them in time
// (certificates.RenewBefore), although Terraform's plan reads no cluster.
func RenewalPeriod(t *regions.Topology, now time.Time) string {
	if !t.IssuesCertificates() && t.Spec.EvictionWebhook == nil {
		return ""
	}
	return fmt.Sprintf("%d-Q%d", now.UTC().Year(), (now.UTC().Month()+2)/3)
}

// CABundle returns the CAs that the replicas trust in a majority of all clusters, or "".
func CABundle(states []regions.ClusterState, clusters int) string {
	counts := map[string]int{}
	for _, state := range states {
		if c := state.Certificates; c != nil {
			if counts[c.Trusted]++; 2*counts[c.Trusted] > clusters {
				return c.Trusted
			}
		}
	}
	return ""
}

// MissingState returns the keys of DesiredState with empty values, for a topology file that does not exist.
func MissingState() map[string]string {
	result := map[string]string{"schema_version": "1"}
	const keys = "deployment namespace clusters statefulsets digest wanted profile secret_keys endpoints region_endpoints port tls " +
		"connection_string service_connection_string connection_secrets renewal_period"
	for key := range strings.FieldsSeq(keys) {
		result[key] = ""
	}
	return result
}

// LiveState returns the result keys that describe the clusters.
func LiveState(plan *planner.Plan) map[string]string {
	unreachable := plan.UnreachableOrTerminating()
	needsChange := strconv.FormatBool(!plan.Empty())
	if len(unreachable) > 0 {
		needsChange = "unknown"
	}
	// A refusal may name a generated Secret, including an earlier one that is no longer in the overlays.
	refused := lists.Map(plan.Refusals, func(r planner.Refusal) string { return maskNameHashes(r.Message) })
	return map[string]string{
		"needs_change": needsChange, "survives": string(plan.Goal.Now.LargestTolerated()), "silent": strings.Join(unreachable, ","),
		"refused": strings.Join(refused, "; "), "summary": plan.SummaryLine(), "conditional": strconv.FormatBool(plan.Goal.Conditional),
	}
}
