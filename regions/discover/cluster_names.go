package discover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// maxClusterNameLength keeps replica DNS names readable and within 253 characters.
const maxClusterNameLength = 40

// clusterNameFromContext returns an unused RFC 1123 label. It shortens GKE contexts (gke_PROJECT_LOCATION_NAME) and EKS contexts
// (arn:aws:eks:REGION:ACCOUNT:cluster/NAME) to the name and location.
func clusterNameFromContext(context string, taken []string) string {
	name := toDNSLabel(shortenCloudContext(context), "cluster")
	candidate := name
	for n := 2; slices.Contains(taken, candidate); n++ {
		candidate = fmt.Sprintf("%s-%d", name, n)
	}
	return candidate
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
