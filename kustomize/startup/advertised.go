package startup

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/kustomize/profiles"
)

// Address is the address that a replica advertises to its peers. {pod} stands for the pod name.
type Address struct {
	Host string // in lower case, without the trailing dot
	Port string // empty for the default port
}

// Advertised returns the host names that each pod advertises, according to its command or environment. It returns none for an unknown
// database, an IP address, or a value that is only known at run time.
func (p Pods) Advertised() []Address {
	for _, container := range p.Spec.Containers {
		known := p.variablesOf(container)
		if start, found := startOf(container, known); found {
			return start.advertised(known)
		}
		for _, facts := range profiles.All() {
			if value, found := setIn(container, known, facts); found {
				return addresses(value, "", facts)
			}
		}
	}
	return nil
}

// advertised tries the flags, then the environment, then the host name.
func (s Start) advertised(known variables) []Address {
	how, port, listensAt := s.Known.Running, "", ""
	for _, flag := range how.Listens {
		value, _ := s.Command.Value([]string{flag})
		at, own := CutPort(value)
		port, listensAt = cmp.Or(own, port), cmp.Or(at, listensAt)
	}
	value, found := s.Command.Value(how.Advertised)
	for _, name := range how.AdvertisedIn {
		if !found {
			value, found = known[name]
		}
	}
	if !found && how.Hostname && listensAt == "" { // otherwise it advertises the listen address
		value = known[hostname]
	}
	return addresses(value, port, s.Known)
}

// setIn handles a container whose image entrypoint starts the database.
func setIn(container corev1.Container, known variables, facts profiles.Facts) (value string, found bool) {
	for _, e := range container.Env {
		if slices.Contains(facts.Running.AdvertisedIn, e.Name) {
			return known[e.Name], true
		}
	}
	return "", false
}

// addresses parses HOST, HOST:PORT or a list of URLs, and skips IP addresses and unresolved values.
func addresses(value, port string, of profiles.Facts) []Address {
	var out []Address
	for part := range strings.SplitSeq(value, ",") {
		if _, rest, isURL := strings.Cut(part, "://"); isURL {
			part, _, _ = strings.Cut(rest, "/")
		}
		part = strings.TrimSpace(part)
		host, own := CutPort(part)
		if host == "" || isIP(part) || isIP(host) || strings.ContainsAny(host, "$`() ") {
			continue
		}
		own = cmp.Or(own, port)
		if own == strconv.Itoa(of.SeedPort) {
			own = ""
		}
		out = append(out, Address{Host: strings.ToLower(strings.TrimSuffix(host, ".")), Port: own})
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
