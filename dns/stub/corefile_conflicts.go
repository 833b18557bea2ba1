package stub

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
)

// ConflictError reports existing configuration that already handles the deployment's names, or whose names the entry would shadow.
type ConflictError struct {
	Where string // the object and key
	Line  int
	Why   string
}

// Error returns the location and the reason.
func (e *ConflictError) Error() string { return fmt.Sprintf("%s, line %d: %s", e.Where, e.Line, e.Why) }

// authoritativePlugins maps each plugin that serves its own records to the index of its first zone argument (CoreDNS 1.15,
// plugin/*/README.md).
func authoritativePlugins() map[string]int {
	return map[string]int{
		"kubernetes": 0, "multicluster": 0, "k8s_external": 0, "etcd": 0, "secondary": 0, "auto": 0,
		"file": 1, "hosts": 1, "template": 2, "route53": 0, "azure": 0, "clouddns": 0,
	}
}

// zoneHandler is a server block, plugin or stub domain that handles a zone.
type zoneHandler struct {
	zone        string
	line        int
	description string
	// authoritative is set if it serves its own records instead of forwarding.
	authoritative bool
}

// findConflicts checks the entry against every server block outside its own fragment. Notes are non-fatal warnings.
func (c *corefile) findConflicts(where string, e Entry, own *managedFragment, port string) (notes []string, err error) {
	for _, b := range c.serverBlocks() {
		if own != nil && own.start <= b.start && b.end <= own.end {
			continue
		}
		more, problems := e.checkZoneHandlers(where, c.zoneHandlers(b, port))
		notes, err = append(notes, more...), errors.Join(err, errors.Join(problems...))
		if i := slices.IndexFunc(b.zoneKeys, func(k corefileToken) bool { return parseServerBlockKey(k.text).hasEnvVar }); i >= 0 {
			notes = append(notes, fmt.Sprintf("%s, line %d: cannot determine which DNS zone %s expands to. Check manually that this "+
				"server block does not conflict with quorate's forwarding rule for the database's DNS zone (the stub entry)", where,
				b.zoneKeys[i].line, b.zoneKeys[i].text))
		}
	}
	for _, d := range c.imports {
		notes = append(notes, fmt.Sprintf("%s, line %d: quorate cannot read the files that `import %s` loads. Check manually that those "+
			"files do not conflict with quorate's forwarding rule for the database's DNS zone (the stub entry)", where, d.line,
			strings.Join(d.args, " ")))
	}
	return notes, err
}

func (e Entry) checkZoneHandlers(where string, handlers []zoneHandler) (notes []string, problems []error) {
	for _, k := range handlers {
		if why, note := e.describeConflict(k); why != "" {
			problems = append(problems, &ConflictError{Where: where, Line: k.line, Why: why})
		} else if note != "" {
			notes = append(notes, fmt.Sprintf("%s, line %d: %s", where, k.line, note))
		}
	}
	return notes, problems
}

// zoneHandlers returns the zones of a server block and its plugins. It ignores blocks on other ports.
func (c *corefile) zoneHandlers(b serverBlock, port string) []zoneHandler {
	var zones []string
	var out []zoneHandler
	directives := c.expandedDirectives(b)
	for _, key := range b.zoneKeys {
		z := parseServerBlockKey(key.text)
		if z.name == "" || z.hasEnvVar || portOrDefault(z.port) != portOrDefault(port) {
			continue
		}
		zones = append(zones, z.name)
		k := zoneHandler{zone: z.name, line: key.line, description: "the server block \"" + key.text + "\""}
		k.authoritative = z.name != "." && slices.ContainsFunc(directives, func(d pluginDirective) bool {
			first, authoritative := authoritativePlugins()[d.name]
			return authoritative && len(d.args) <= first // without zone arguments, it serves the block's zones
		})
		out = append(out, k)
	}
	if len(zones) == 0 {
		return nil
	}
	for _, d := range directives {
		first, authoritative := authoritativePlugins()[d.name]
		switch {
		case d.name == "forward" && len(d.args) > 0 && d.args[0] != ".":
			out = append(out, zoneHandler{zone: dns.Canonical(d.args[0]), line: d.line, description: "the forward plugin"})
		case authoritative && len(d.args) > first:
			for _, arg := range d.args[first:] {
				out = append(out, zoneHandler{
					zone: dns.Canonical(zoneFromPluginArg(d.name, arg)), line: d.line, description: "the " + d.name + " plugin",
					authoritative: true,
				})
			}
		}
	}
	return out
}

// zoneFromPluginArg parses the arguments of the cloud DNS plugins: ZONE:ID, RESOURCE_GROUP:ZONE and ZONE:PROJECT:NAME.
func zoneFromPluginArg(plugin, arg string) string {
	switch plugin {
	case "route53", "clouddns":
		arg, _, _ = strings.Cut(arg, ":")
	case "azure":
		_, zone, _ := strings.Cut(arg, ":")
		return zone
	}
	return arg
}

func portOrDefault(port string) string { return cmp.Or(port, "53") }

// describeConflict returns why a handler conflicts with the entry, or else an optional note.
func (e Entry) describeConflict(k zoneHandler) (why, note string) {
	names := []string{e.Zone}
	for _, d := range e.Domains {
		names = append(names, d.Names...)
	}
	for _, name := range names {
		switch {
		case k.zone == name:
			return fmt.Sprintf("cannot add the stub entry, because %s already handles queries for %s. Remove that configuration first",
				k.description, trimTrailingDot(name)), ""
		case dns.IsInZone(k.zone, name):
			return fmt.Sprintf("cannot add the stub entry for %s, because %s would still handle queries for the subdomain %s. Remove "+
				"that configuration first", trimTrailingDot(name), k.description, trimTrailingDot(k.zone)), ""
		}
	}
	switch {
	case k.zone == "." || !dns.IsInZone(e.Zone, k.zone):
		return "", ""
	case k.authoritative && e.allowShadowing:
		return "", fmt.Sprintf("%s serves its own records for %s. Any of those records under %s are hidden by quorate's stub entry, "+
			"which forwards that zone", k.description, trimTrailingDot(k.zone), trimTrailingDot(e.Zone))
	case k.authoritative:
		return fmt.Sprintf("%s serves its own records for %s. quorate's stub entry would hide any of those records under %s. If you "+
			"have no DNS records under that name, re-run with --force", k.description, trimTrailingDot(k.zone), trimTrailingDot(e.Zone)), ""
	}
	return "", fmt.Sprintf("%s forwards queries for %s. This is not a conflict, because the stub entry takes precedence for %s",
		k.description,
		trimTrailingDot(k.zone), trimTrailingDot(e.Zone))
}

func trimTrailingDot(name string) string { return strings.TrimSuffix(name, ".") }
