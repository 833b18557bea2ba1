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

// readURLs is readStart for a database whose members know one another by URLs.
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

// ownAddress matches an address of a pod itself, or none.
var ownAddress = regexp.MustCompile(`^((\w+://)?(\{pod\}|localhost\b|127\.0\.0\.1\b)[^,]*)?$`)

// otherURLs says which URLs are not as the profile's commands expect: they have one scheme and the profile's ports, and a member is
// advertised under one name.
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

// changesMembers says which part of a StatefulSet adds or removes members, or which ConfigMap of it. It is empty if none does.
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

// comments matches the lines of a script that are comments.
var comments = regexp.MustCompile(`(?m)^\s*#.*$`)

// containersOf returns all containers of a StatefulSet's pods.
func containersOf(set map[string]any) []map[string]any {
	spec := fields(set, "spec", "template", "spec")
	return slices.Concat(items(spec, "initContainers"), items(spec, "containers"))
}
