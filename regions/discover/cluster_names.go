package discover

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"

	"quorate.dev/quorate/regions"
)

// maxClusterNameLength keeps replica DNS names readable and within 253 characters.
const maxClusterNameLength = 40

// clusterNameFromContext returns an unused RFC 1123 label. It shortens GKE contexts (gke_PROJECT_LOCATION_NAME) and EKS contexts
// (arn:aws:eks:REGION:ACCOUNT:cluster/NAME) to the name and location.
func clusterNameFromContext(context string, taken []string) string {
	return unusedName(toDNSLabel(shortenCloudContext(context), "cluster"), taken, math.MaxInt)
}

// unusedName truncates a name to limit characters, including the number that makes it unique.
func unusedName(name string, taken []string, limit int) string {
	for n := 1; ; n++ {
		suffix := ""
		if n > 1 {
			suffix = fmt.Sprintf("-%d", n)
		}
		candidate := strings.TrimRight(name[:max(1, min(len(name), limit-len(suffix)))], "-") + suffix
		if !slices.Contains(taken, candidate) {
			return candidate
		}
	}
}

// fitClusterName shortens a name to limit characters. It keeps the last words, which usually have the location.
func fitClusterName(name string, taken []string, limit int) string {
	for len(name) > limit && strings.Contains(name, "-") {
		_, rest, _ := strings.Cut(name, "-")
		if rest = toDNSLabel(rest, name); len(rest) >= len(name) || !unicode.IsLetter(rune(rest[0])) {
			break
		}
		name = rest
	}
	return unusedName(name, taken, limit)
}

// clusterNameLimits returns, by context, the greatest length of the cluster names that make a member's name too long for the profile.
func clusterNameLimits(t *regions.Topology) map[string]int {
	limits := map[string]int{}
	for _, r := range t.MemberReplicas() {
		if _, excess := t.ProfileFacts().MemberName.Expand(r.ID.Pod(), r.ID.Cluster); excess > 0 {
			c, _ := t.ClusterByName(r.ID.Cluster)
			limits[c.Context] = min(cmp.Or(limits[c.Context], len(c.Name)), max(1, len(c.Name)-excess))
		}
	}
	return limits
}

func shortenCloudContext(context string) string {
	if parts := strings.Split(context, "_"); len(parts) == 4 && parts[0] == "gke" {
		return parts[3] + "-" + parts[2]
	}
	if parts := strings.Split(context, ":"); len(parts) == 6 && parts[0] == "arn" && parts[2] == "eks" {
		return strings.TrimPrefix(parts[5], "cluster/") + "-" + parts[3]
	}
	return context
}

// toDNSLabel converts text to an RFC 1123 label, or returns fallback if nothing remains. It avoids the prefixes reserved in the DNS zone.
func toDNSLabel(text, fallback string) string {
	var out strings.Builder
	for _, r := range strings.ToLower(text) {
		switch {
		case r >= 'a' && r <= 'z' || r >= '0' && r <= '9':
			out.WriteRune(r)
		case !strings.HasSuffix(out.String(), "-"):
			out.WriteByte('-')
		}
	}
	name := strings.Trim(out.String(), "-")
	if strings.HasPrefix(name, "join-") || strings.HasPrefix(name, "ns") {
		name = "k8s-" + name
	}
	if len(name) > maxClusterNameLength {
		name = strings.TrimRight(name[:maxClusterNameLength], "-")
	}
	return cmp.Or(name, fallback)
}
