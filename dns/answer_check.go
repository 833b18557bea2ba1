package dns

import (
	"net/netip"
	"slices"
)

// AnswerMatches reports whether a DNS answer has exactly the expected values, in any order.
func AnswerMatches[T comparable](got, want []T) bool {
	missing := map[T]int{}
	for _, value := range want {
		missing[value]++
	}
	for _, value := range got {
		if missing[value] == 0 {
			return false
		}
		missing[value]--
	}
	return len(got) == len(want)
}

// ResolvesToPod reports whether a DNS answer is non-empty and contains only the pod's addresses. A subset is enough: a dual-stack pod has
// one address per IP family (status.podIPs), but its Service may publish only one of them (ipFamilyPolicy).
func ResolvesToPod(answer, pod []string) bool {
	podIPs := endpointAddresses(Endpoint{IPs: pod})
	for _, text := range answer {
		ip, err := netip.ParseAddr(text)
		if err != nil || !slices.Contains(podIPs, ip) {
			return false
		}
	}
	return len(answer) > 0
}
