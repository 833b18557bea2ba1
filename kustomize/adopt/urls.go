package adopt

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/kustomize/startup"
)

// readURLs is parseStartupConfig for a database whose members advertise URLs.
func readURLs(how start, s startup.Start, c Cluster) start {
	flags := s.Known.Running
	if _, has := s.Setting(flags.ConfigFile); has {
		how.why = fmt.Sprintf("it is configured by a file, which quorate does not read. Replace %s with command-line flags",
			flags.ConfigFile)
		return how
	}
	value, _ := s.Setting(flags.Advertised[0])
	scheme, rest, _ := strings.Cut(value, "://")
	host, _ := startup.CutPort(rest)
	switch {
	case strings.ContainsAny(host, "$`() :,") || !strings.Contains(host, "{pod}"):
		how.why = fmt.Sprintf("quorate could not work out each pod's host name from %s=%s. That flag must be a single URL, such as "+
			"http://$(POD_NAME).SERVICE:%d", flags.Advertised[0], value, s.Known.Ports[flags.URLs[flags.Advertised[0]]])
	case !ownAddress.MatchString(s.Variable(flags.ClientAddress)):
		how.why = fmt.Sprintf("environment variable %s points to other members, which prevents quorate from querying each member "+
			"directly. Remove that environment variable", flags.ClientAddress)
	default:
		how.why = otherURLs(s, scheme, host)
	}
	if how.why == "" && s.Secure() {
		how.files, how.why = clientFiles(s)
	}
	if how.why == "" {
		how.advertised = pattern(host, c)
	}
	return how
}

// ownAddress matches the pod's own address or an empty string.
var ownAddress = regexp.MustCompile(`^((\w+://)?(\{pod\}|localhost\b|127\.0\.0\.1\b)[^,]*)?$`)

// otherURLs returns "" if all URL flags suit the profile's commands: one scheme, the profile's ports and one advertised host name.
func otherURLs(s startup.Start, scheme, host string) string {
	urls := s.Known.Running.URLs
	for _, flag := range slices.Sorted(maps.Keys(urls)) {
		port := ":" + strconv.Itoa(s.Known.Ports[urls[flag]])
		value, _ := s.Setting(flag)
		want, all := scheme+"://"+host+port, strings.Split(value, ",")
		fits := slices.Contains(all, want)
		if !strings.Contains(flag, "advertise") {
			want = scheme + "://0.0.0.0" + port
			fits = slices.ContainsFunc(all, func(u string) bool { return strings.HasPrefix(u, scheme+"://") && strings.HasSuffix(u, port) })
		}
		if !fits {
			return fmt.Sprintf("%s is %q (profile %s requires %s)", flag, value, s.Known.Name, want)
		}
	}
	return ""
}

// changesMembers names the hook, script or ConfigMap that adds or removes members, or returns "".
func changesMembers(known profiles.Facts, c collected, set map[string]any) string {
	if known.Running.ChangesMembers == "" {
		return ""
	}
	expression := regexp.MustCompile(known.Running.ChangesMembers)
	does := func(words ...[]string) bool {
		return expression.MatchString(comments.ReplaceAllString(strings.Join(slices.Concat(words...), " "), ""))
	}
	for _, container := range containersOf(set) {
		for _, moment := range []string{"preStop", "postStart"} {
			if does(texts(container, "lifecycle", moment, "exec", "command")) {
				return "the " + moment + " hook of container " + text(container, "name")
			}
		}
		if does(texts(container, "command"), texts(container, "args")) {
			return "the script of container " + text(container, "name")
		}
	}
	for _, config := range ofKind(c.objects, "ConfigMap") {
		for _, key := range slices.Sorted(maps.Keys(fields(config, "data"))) {
			if does([]string{text(config, "data", key)}) {
				return key + " in ConfigMap " + nameOf(config)
			}
		}
	}
	return ""
}

var comments = regexp.MustCompile(`(?m)^\s*#.*$`)

// containersOf includes init containers.
func containersOf(set map[string]any) []map[string]any {
	spec := fields(set, "spec", "template", "spec")
	return slices.Concat(items(spec, "initContainers"), items(spec, "containers"))
}
