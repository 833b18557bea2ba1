package stub

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// openShiftServer is an item of spec.servers in dns.operator/default.
type openShiftServer struct {
	Name          string                 `yaml:"name"`
	Zones         []string               `yaml:"zones"`
	ForwardPlugin openShiftForwardPlugin `yaml:"forwardPlugin"`
}

type openShiftForwardPlugin struct {
	Policy    string   `yaml:"policy"`
	Upstreams []string `yaml:"upstreams"`
}

// planOpenShiftOperator generates the configuration for OpenShift's DNS operator (docs.openshift.com, "Using DNS forwarding"). The
// operator writes the Corefile, with one block per server (openshift/cluster-dns-operator, controller_dns_configmap.go).
func (in Input) planOpenShiftOperator() (Edit, error) {
	name := "quorate-" + bodyDigest(in.Entry.Deployment)[:6] // service names have at most 15 characters (RFC 6335 §5.1)
	edit := Edit{Object: "dns.operator/default", Key: "spec.servers", State: Absent}
	if chained := len(in.Entry.Domains) != 1 || len(in.Entry.Domains[0].To) == 0; chained && !in.Remove {
		edit.addRefusal(Absent, errors.New("--chain does not work here, because the OpenShift DNS operator cannot rewrite names. Omit "+
			"--chain to forward the zone to an authoritative DNS server"))
		return edit, nil
	}
	current, err := in.openShiftUpstreams()
	if err != nil {
		return edit, err
	}
	if in.Remove {
		if edit.Existed = current != nil; edit.Existed {
			edit.State = Present
			edit.Notes = append(edit.Notes, fmt.Sprintf("remove server %s (zone %s) from %s of %s", name,
				trimTrailingDot(in.Entry.Zone), edit.Key,
				edit.Object))
		}
		return edit, nil
	}
	to := strings.Fields(formatUpstreams(in.Entry.Domains[0].To))
	switch {
	case slices.Equal(current, to):
		edit.State = Present
		return edit, nil
	case current != nil:
		edit.State, edit.Why = Outdated, fmt.Sprintf("the existing entry forwards %s to %s", trimTrailingDot(in.Entry.Zone),
			strings.Join(current, ", "))
	}
	text, err := yaml.Marshal(map[string]any{"spec": map[string]any{"servers": []openShiftServer{{
		Name: name, Zones: []string{trimTrailingDot(in.Entry.Zone)}, ForwardPlugin: openShiftForwardPlugin{Policy: "Random", Upstreams: to},
	}}}})
	edit.After, edit.Exists = string(text), true
	return edit, err
}

// openShiftUpstreams returns the zone's upstream servers in the operator's Corefile, or nil if the zone has no block.
func (in Input) openShiftUpstreams() ([]string, error) {
	where := in.Main.Object + " " + CorefileKey
	c, err := parseCorefileAt(where, in.Main.Data[CorefileKey])
	if err != nil {
		return nil, err
	}
	for _, b := range c.serverBlocks() {
		if slices.ContainsFunc(b.zoneKeys, func(k corefileToken) bool { return parseServerBlockKey(k.text).name == in.Entry.Zone }) {
			return c.forwardUpstreams(b), nil
		}
	}
	return nil, nil
}

// forwardUpstreams returns the servers of a block's `forward .` directives.
func (c *corefile) forwardUpstreams(b serverBlock) []string {
	out := []string{}
	for _, d := range c.expandedDirectives(b) {
		if d.name == "forward" && len(d.args) > 1 && d.args[0] == "." {
			out = append(out, d.args[1:]...)
		}
	}
	return out
}
