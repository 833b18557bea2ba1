package startup

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/profiles"
)

// Address is the address that a replica advertises to its peers. {pod} stands for the pod name.
type Address struct {
	Host string // in lower case, without the trailing dot
	Port string // empty for the default port
}

// AdvertisedAddresses returns the host names that each pod advertises, according to its command or environment. It returns none for an
// unknown database, an IP address, or a value that is only known at run time.
func (p PodTemplate) AdvertisedAddresses() []Address {
	for _, container := range p.Spec.Containers {
		vars := p.containerEnv(container)
		if start, found := invocationFromCommand(container, vars); found {
			return start.advertisedAddresses(vars)
		}
		for _, facts := range profiles.All() {
			if value, found := advertisedFromEnv(container, vars, facts); found {
				return parseAddresses(value, "", facts)
			}
		}
	}
	return nil
}

// advertisedAddresses tries the flags, then the environment, then the host name.
func (s Invocation) advertisedAddresses(vars envVars) []Address {
	rules, port, listenHost := s.Known.CommandLine, "", ""
	for _, flag := range rules.Listens {
		value, _ := s.Command.FlagValue([]string{flag})
		host, explicitPort := CutPort(value)
		port, listenHost = cmp.Or(explicitPort, port), cmp.Or(host, listenHost)
	}
	value, found := s.Command.FlagValue(rules.Advertised)
	for _, name := range rules.AdvertisedIn {
		if !found {
			value, found = vars[name]
		}
	}
	if !found && rules.Hostname && listenHost == "" { // otherwise it advertises the listen address
		value = vars[hostnameCommandKey]
	}
	return parseAddresses(value, port, s.Known)
}

// advertisedFromEnv handles a container whose image entrypoint starts the database.
func advertisedFromEnv(container corev1.Container, vars envVars, facts profiles.Profile) (value string, found bool) {
	for _, e := range container.Env {
		if slices.Contains(facts.CommandLine.AdvertisedIn, e.Name) {
			return vars[e.Name], true
		}
	}
	return "", false
}

// parseAddresses parses HOST, HOST:PORT or a list of URLs, and skips IP addresses and unresolved values.
func parseAddresses(value, port string, facts profiles.Profile) []Address {
	var out []Address
	for part := range strings.SplitSeq(value, ",") {
		if _, rest, isURL := strings.Cut(part, "://"); isURL {
			part, _, _ = strings.Cut(rest, "/")
		}
		part = strings.TrimSpace(part)
		host, explicitPort := CutPort(part)
		if host == "" || isIP(part) || isIP(host) || strings.ContainsAny(host, "$`() ") {
			continue
		}
		explicitPort = cmp.Or(explicitPort, port)
		if explicitPort == strconv.Itoa(facts.SeedPort) {
			explicitPort = ""
		}
		out = append(out, Address{Host: strings.ToLower(strings.TrimSuffix(host, ".")), Port: explicitPort})
	}
	return out
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil
}

// CutPort splits an address such as :26257, localhost:26257, localhost or 26257.
func CutPort(address string) (host, port string) {
	i := strings.LastIndex(address, ":")
	port = address[i+1:]
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return address, ""
	}
	return address[:max(i, 0)], port
}
