package cli

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/texts"
)

// initClusterFlags holds the flags of the form CONTEXT=VALUE that replace what init discovers.
type initClusterFlags struct{ zones, podCIDRs, apiServers []string }

// parseClusterFlags reports all malformed values. The validation of the topology checks the zones and URLs.
func (f *initOptions) parseClusterFlags(contexts []string) error {
	f.PodCIDRs, f.APIServers = map[string][]netip.Prefix{}, map[string]string{}
	var errs []error
	parse := func(flag, form string, values []string) map[string][]string {
		out := map[string][]string{}
		for _, value := range values {
			at := strings.LastIndex(value, "=") // the name of a context can contain any character
			switch {
			case at < 0 || slices.Contains(strings.Split(value[at+1:], ","), ""):
				errs = append(errs, fmt.Errorf("%s: expected CONTEXT=%s. Pass the flag once for each context", flag, form))
			case !slices.Contains(contexts, value[:at]):
				errs = append(errs, fmt.Errorf("%s: unknown context %q (%s). Pass the flag once for each context", flag, value[:at],
					texts.SafeLine(texts.SuggestName(value[:at], contexts))))
			default:
				out[value[:at]] = append(out[value[:at]], strings.Split(value[at+1:], ",")...)
			}
		}
		return out
	}
	f.Zones = parse("--zones", "ZONE,ZONE", f.perCluster.zones)
	cidrs, servers := parse("--pod-cidr", "CIDR", f.perCluster.podCIDRs), parse("--api-server", "URL", f.perCluster.apiServers)
	for _, context := range slices.Sorted(maps.Keys(cidrs)) {
		for _, text := range cidrs[context] {
			prefix, err := netip.ParsePrefix(text)
			if err != nil {
				errs = append(errs, fmt.Errorf("--pod-cidr: %q for context %q is not a range such as 10.1.0.0/16", text, context))
			}
			f.PodCIDRs[context] = append(f.PodCIDRs[context], prefix)
		}
	}
	for _, context := range slices.Sorted(maps.Keys(servers)) {
		// A URL with a password must not reach the file.
		if urls := servers[context]; len(urls) > 1 || !strings.HasPrefix(urls[0], "https://") || strings.Contains(urls[0], "@") {
			errs = append(errs, fmt.Errorf("--api-server: expected one URL of the form https://host:port for context %q", context))
		}
		f.APIServers[context] = servers[context][0]
	}
	if len(errs) > 0 {
		return failure.InvalidInput(errors.Join(errs...))
	}
	return nil
}
