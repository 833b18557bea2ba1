package stub

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
)

// ConflictError is something of others that answers for the deployment's names already, or would lose
// names of its own to the entry.
type ConflictError struct {
	Where string // which text
	Line  int
	Why   string
}

// Error names the line.
func (e *ConflictError) Error() string { return fmt.Sprintf("%s, line %d: %s", e.Where, e.Line, e.Why) }

// answers are the plugins that have answers of their own, and from which argument on they name zones.
// (CoreDNS 1.15, plugin/*/README.md.)
func answers() map[string]int {
	return map[string]int{
		"kubernetes": 0, "multicluster": 0, "k8s_external": 0, "etcd": 0, "secondary": 0, "auto": 0,
		"file": 1, "hosts": 1, "template": 2, "route53": 0, "azure": 0, "clouddns": 0,
	}
}

// claim is a zone that somebody serves.
type claim struct {
	zone string
	line int
	by   string
	// holds: it has answers of its own rather than passing questions on.
	holds bool
}

// conflicts are the claims of a Corefile, other than those of the entry's own fragment, that
// exclude the entry; notes are what is worth a word.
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

// judge holds claims against the entry.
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

// claims are the zones of one server block and of the plugins in it. Blocks of other ports claim nothing.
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
			return holds && len(d.args) <= first // for the zones of the block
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

// zoneIn is the zone in an argument: the plugins of hosted zones have more in it (ZONE:ID, RESOURCE_GROUP:ZONE, ZONE:PROJECT:NAME).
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

// against holds a claim against the entry: why they exclude one another, or what to say of it.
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
