package stub

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// operatorServer is an item of spec.servers in dns.operator/default.
type operatorServer struct {
	Name          string          `yaml:"name"`
	Zones         []string        `yaml:"zones"`
	ForwardPlugin operatorForward `yaml:"forwardPlugin"`
}

type operatorForward struct {
	Policy    string   `yaml:"policy"`
	Upstreams []string `yaml:"upstreams"`
}

// planOperator generates the configuration for OpenShift's DNS operator (docs.openshift.com, "Using DNS forwarding"). The operator writes
// the Corefile, with one block per server (openshift/cluster-dns-operator, controller_dns_configmap.go).
func (in Input) planOperator() (Edit, error) {
	name := "quorate-" + digest(in.Entry.Deployment)[:6] // service names have at most 15 characters (RFC 6335 §5.1)
	edit := Edit{Object: "dns.operator/default", Key: "spec.servers", State: Absent}
	if chained := len(in.Entry.Domains) != 1 || len(in.Entry.Domains[0].To) == 0; chained && !in.Remove {
		edit.refuse(Absent, errors.New("--chain does not work here, because the OpenShift DNS operator cannot rewrite names. Omit "+
			"--chain to forward the zone to an authoritative DNS server"))
		return edit, nil
	}
	held, err := in.operatorForwards()
	if err != nil {
		return edit, err
	}
	if in.Remove {
		if edit.Existed = held != nil; edit.Existed {
			edit.State = Present
			edit.Notes = append(edit.Notes, fmt.Sprintf("remove server %s (zone %s) from %s of %s", name, bare(in.Entry.Zone), edit.Key,
				edit.Object))
		}
		return edit, nil
	}
	to := strings.Fields(servers(in.Entry.Domains[0].To))
	switch {
	case slices.Equal(held, to):
		edit.State = Present
		return edit, nil
	case held != nil:
		edit.State, edit.Why = Outdated, fmt.Sprintf("the existing entry forwards %s to %s", bare(in.Entry.Zone), strings.Join(held, ", "))
	}
	text, err := yaml.Marshal(map[string]any{"spec": map[string]any{"servers": []operatorServer{{
		Name: name, Zones: []string{bare(in.Entry.Zone)}, ForwardPlugin: operatorForward{Policy: "Random", Upstreams: to},
	}}}})
	edit.After, edit.Exists = string(text), true
	return edit, err
}

// operatorForwards returns the zone's upstream servers in the operator's Corefile, or nil if the zone has no block.
func (in Input) operatorForwards() ([]string, error) {
	where := in.Main.Object + " " + CorefileKey
	c, err := parseIn(where, in.Main.Data[CorefileKey])
	if err != nil {
		return nil, err
	}
	for _, b := range c.servers() {
		if slices.ContainsFunc(b.keys, func(k token) bool { return zoneOf(k.text).name == in.Entry.Zone }) {
			return c.forwards(b), nil
		}
	}
	return nil, nil
}

// forwards returns the servers of a block's `forward .` directives.
func (c *corefile) forwards(b block) []string {
	out := []string{}
	for _, d := range c.expanded(b) {
		if d.name == "forward" && len(d.args) > 1 && d.args[0] == "." {
			out = append(out, d.args[1:]...)
		}
	}
	return out
}
