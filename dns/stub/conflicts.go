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

// answers maps each plugin that serves its own records to the index of its first zone argument (CoreDNS 1.15, plugin/*/README.md).
func answers() map[string]int {
	return map[string]int{
		"kubernetes": 0, "multicluster": 0, "k8s_external": 0, "etcd": 0, "secondary": 0, "auto": 0,
		"file": 1, "hosts": 1, "template": 2, "route53": 0, "azure": 0, "clouddns": 0,
	}
}

// claim is a server block, plugin or stub domain that handles a zone.
type claim struct {
	zone string
	line int
	by   string
	// holds is set if it serves its own records instead of forwarding.
	holds bool
}

// conflicts checks the entry against every server block outside its own fragment. Notes are non-fatal warnings.
func (c *corefile) conflicts(where string, e Entry, own *fragment, port string) (notes []string, err error) {
	for _, b := range c.servers() {
		if own != nil && own.at <= b.at && b.to <= own.to {
			continue
		}
		more, problems := e.judge(where, c.claims(b, port))
		notes, err = append(notes, more...), errors.Join(err, errors.Join(problems...))
		if i := slices.IndexFunc(b.keys, func(k token) bool { return zoneOf(k.text).unknown }); i >= 0 {
			notes = append(notes, fmt.Sprintf("%s, line %d: cannot determine which DNS zone %s expands to. Check manually that this "+
				"server block does not conflict with the stub entry", where, b.keys[i].line, b.keys[i].text))
		}
	}
	for _, d := range c.imports {
		notes = append(notes, fmt.Sprintf("%s, line %d: quorate cannot read the files that `import %s` loads. Check manually that those "+
			"files do not conflict with the stub entry", where, d.line, strings.Join(d.args, " ")))
	}
	return notes, err
}

func (e Entry) judge(where string, claims []claim) (notes []string, problems []error) {
	for _, k := range claims {
		if why, note := e.against(k); why != "" {
			problems = append(problems, &ConflictError{Where: where, Line: k.line, Why: why})
		} else if note != "" {
			notes = append(notes, fmt.Sprintf("%s, line %d: %s", where, k.line, note))
		}
	}
	return notes, problems
}

// claims returns the zones of a server block and its plugins. It ignores blocks on other ports.
func (c *corefile) claims(b block, port string) []claim {
	var zones []string
	var out []claim
	directives := c.expanded(b)
	for _, key := range b.keys {
		z := zoneOf(key.text)
		if z.name == "" || z.unknown || portOf(z.port) != portOf(port) {
			continue
		}
		zones = append(zones, z.name)
		k := claim{zone: z.name, line: key.line, by: "the server block \"" + key.text + "\""}
		k.holds = z.name != "." && slices.ContainsFunc(directives, func(d directive) bool {
			first, holds := answers()[d.name]
			return holds && len(d.args) <= first // without zone arguments, it serves the block's zones
		})
		out = append(out, k)
	}
	if len(zones) == 0 {
		return nil
	}
	for _, d := range directives {
		first, holds := answers()[d.name]
		switch {
		case d.name == "forward" && len(d.args) > 0 && d.args[0] != ".":
			out = append(out, claim{zone: dns.Canonical(d.args[0]), line: d.line, by: "the forward plugin"})
		case holds && len(d.args) > first:
			for _, arg := range d.args[first:] {
				out = append(out, claim{
					zone: dns.Canonical(zoneIn(d.name, arg)), line: d.line, by: "the " + d.name + " plugin",
					holds: true,
				})
			}
		}
	}
	return out
}

// zoneIn parses the arguments of the cloud DNS plugins: ZONE:ID, RESOURCE_GROUP:ZONE and ZONE:PROJECT:NAME.
func zoneIn(plugin, arg string) string {
	switch plugin {
	case "route53", "clouddns":
		arg, _, _ = strings.Cut(arg, ":")
	case "azure":
		_, zone, _ := strings.Cut(arg, ":")
		return zone
	}
	return arg
}

func portOf(port string) string { return cmp.Or(port, "53") }

// against returns why a handler conflicts with the entry, or else an optional note.
func (e Entry) against(k claim) (why, note string) {
	names := []string{e.Zone}
	for _, d := range e.Domains {
		names = append(names, d.Names...)
	}
	for _, name := range names {
		switch {
		case k.zone == name:
			return fmt.Sprintf("cannot add the stub entry, because %s already handles queries for %s. Remove that configuration first",
				k.by, bare(name)), ""
		case dns.Within(k.zone, name):
			return fmt.Sprintf("cannot add the stub entry for %s, because %s would still handle queries for the subdomain %s. Remove "+
				"that configuration first", bare(name), k.by, bare(k.zone)), ""
		}
	}
	switch {
	case k.zone == "." || !dns.Within(e.Zone, k.zone):
		return "", ""
	case k.holds && e.hides:
		return "", fmt.Sprintf("%s serves its own records for %s. Any of those records under %s are hidden by quorate's stub entry, "+
			"which forwards that zone", k.by, bare(k.zone), bare(e.Zone))
	case k.holds:
		return fmt.Sprintf("%s serves its own records for %s. quorate's stub entry would hide any of those records under %s. If you "+
			"have no DNS records under that name, re-run with --force", k.by, bare(k.zone), bare(e.Zone)), ""
	}
	return "", fmt.Sprintf("%s forwards queries for %s. This is not a conflict, because the stub entry takes precedence for %s", k.by,
		bare(k.zone), bare(e.Zone))
}

func bare(name string) string { return strings.TrimSuffix(name, ".") }
