package adopt

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/startup"
)

// parseURLStartupConfig is parseStartupConfig for a database whose members advertise URLs.
func parseURLStartupConfig(config startupConfig, s startup.Invocation, c Cluster) startupConfig {
	flags := s.Known.CommandLine
	if _, has := s.Setting(flags.ConfigFile); has {
		config.unsupportedReason = fmt.Sprintf("it is configured by a file, which quorate does not read. Replace %s with command-line "+
			"flags",
			flags.ConfigFile)
		return config
	}
	value, _ := s.Setting(flags.Advertised[0])
	scheme, rest, _ := strings.Cut(value, "://")
	host, _ := startup.CutPort(rest)
	switch {
	case strings.ContainsAny(host, "$`() :,") || !strings.Contains(host, "{pod}"):
		config.unsupportedReason = fmt.Sprintf("quorate could not work out each pod's host name from %s=%s. That flag must be a single "+
			"URL, such as "+
			"http://$(POD_NAME).SERVICE:%d", flags.Advertised[0], value, s.Known.Ports[flags.URLs[flags.Advertised[0]]])
	case !localAddressPattern.MatchString(s.EnvValue(flags.ClientAddress)):
		config.unsupportedReason = fmt.Sprintf("environment variable %s points to other members, which prevents quorate from querying "+
			"each member "+
			"directly. Remove that environment variable", flags.ClientAddress)
	default:
		config.unsupportedReason = describeUnsupportedURL(s, scheme, host)
	}
	if config.unsupportedReason == "" && s.AdvertisesHTTPS() {
		config.tlsFiles, config.unsupportedReason = findClientCertFiles(s)
	}
	if config.unsupportedReason == "" {
		config.advertised = hostNameTemplate(host, c)
	}
	return config
}

// localAddressPattern matches the pod's own address or an empty string.
var localAddressPattern = regexp.MustCompile(`^((\w+://)?(\{pod\}|localhost\b|127\.0\.0\.1\b)[^,]*)?$`)

// describeUnsupportedURL returns "" if all URL flags suit the profile's commands: one scheme, the profile's ports and one advertised host
// name.
func describeUnsupportedURL(s startup.Invocation, scheme, host string) string {
	urls := s.Known.CommandLine.URLs
	for _, flag := range slices.Sorted(maps.Keys(urls)) {
		port := ":" + strconv.Itoa(s.Known.Ports[urls[flag]])
		value, _ := s.Setting(flag)
		want, all := scheme+"://"+host+port, strings.Split(value, ",")
		matches := slices.Contains(all, want)
		if !strings.Contains(flag, "advertise") {
			want = scheme + "://0.0.0.0" + port
			matches = slices.ContainsFunc(all, func(u string) bool {
				return strings.HasPrefix(u, scheme+"://") && strings.HasSuffix(u,
					port)
			})
		}
		if !matches {
			return fmt.Sprintf("%s is %q (profile %s requires %s)", flag, value, s.Known.Name, want)
		}
	}
	return ""
}

// findMembershipScript names the hook, script or ConfigMap that adds or removes members, or returns "".
func findMembershipScript(facts profiles.Profile, c clusterInventory, sts map[string]any) string {
	if facts.CommandLine.ChangesMembers == "" {
		return ""
	}
	expression := regexp.MustCompile(facts.CommandLine.ChangesMembers)
	matches := func(words ...[]string) bool {
		return expression.MatchString(shellCommentPattern.ReplaceAllString(strings.Join(slices.Concat(words...), " "), ""))
	}
	for _, container := range allContainers(sts) {
		for _, hookName := range []string{"preStop", "postStart"} {
			if matches(nestedStrings(container, "lifecycle", hookName, "exec", "command")) {
				return "the " + hookName + " hook of container " + nestedString(container, "name")
			}
		}
		if matches(nestedStrings(container, "command"), nestedStrings(container, "args")) {
			return "the script of container " + nestedString(container, "name")
		}
	}
	for _, config := range filterByKind(c.objects, "ConfigMap") {
		for _, key := range slices.Sorted(maps.Keys(nestedMap(config, "data"))) {
			if matches([]string{nestedString(config, "data", key)}) {
				return key + " in ConfigMap " + objectName(config)
			}
		}
	}
	return ""
}

var shellCommentPattern = regexp.MustCompile(`(?m)^\s*#.*$`)

// allContainers includes init containers.
func allContainers(sts map[string]any) []map[string]any {
	spec := nestedMap(sts, "spec", "template", "spec")
	return slices.Concat(nestedObjects(spec, "initContainers"), nestedObjects(spec, "containers"))
}
