package accounts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/regions"
)

// The keys of a connection Secret that every profile has. KeyNextPassword exists only until every cluster has a new password.
const (
	KeyPassword     = "password"
	KeyNextPassword = "next-password"
	KeyCA           = "ca.crt"
)

// placeholder includes the colon or the query parameter before it, which is omitted together with an empty value. Drivers would prefer an
// empty password in a URL to the one that the application supplies.
var placeholder = regexp.MustCompile(`(:|&\w+=)?\{(url:)?([a-z]+|port:[a-z0-9-]+)\}`)

// address returns the values of the placeholders that are the same for all roles. Without spec.endpoints, it lists the members.
func (d Deployment) address() map[string]string {
	t, values := d.Topology, map[string]string{}
	host, port, named := endpoints.Address(t, d.Desired)
	hosts := []string{host}
	if port == 0 {
		port = cmp.Or(t.ProfileFacts().Ports["client"], t.ProfileFacts().SeedPort)
		hosts = lists.Map(t.MemberReplicas(), func(r regions.Replica) string { return strings.TrimSuffix(dns.ReplicaName(t, r.ID), ".") })
	}
	for name, number := range named {
		values["port:"+name] = strconv.Itoa(number)
	}
	values["hosts"], values["port"] = strings.Join(hosts, ","), strconv.Itoa(port)
	values["endpoints"] = strings.Join(lists.Map(hosts, func(host string) string { return net.JoinHostPort(host, values["port"]) }), ",")
	return values
}

func (d Deployment) databaseOf(role regions.DeclaredRole) string {
	all := d.Topology.Spec.Databases
	owned := lists.Filter(all, func(database regions.DeclaredDatabase) bool { return database.Owner == role.Name })
	first := cmp.Or(lists.Map(append(owned, all...), func(database regions.DeclaredDatabase) string { return database.Name })...)
	return cmp.Or(role.Database, first, d.Topology.ProfileFacts().Configuration.Accounts.DefaultDatabase)
}

// expandTemplates returns the profile's keys of a connection Secret.
func (d Deployment) expandTemplates(role regions.DeclaredRole, password string, isReadOnly bool) map[string]string {
	values := d.address()
	values["user"], values["password"], values["database"] = role.Name, password, d.databaseOf(role)
	switch rules := d.Topology.ProfileFacts().Configuration.Accounts; {
	case d.Topology.Spec.Endpoints != nil:
	case isReadOnly:
		maps.Copy(values, rules.ReadOnly)
	default:
		maps.Copy(values, rules.ReadWrite)
	}
	data := map[string]string{}
	for key, template := range d.Topology.ProfileFacts().Configuration.Accounts.Secret {
		data[key] = placeholder.ReplaceAllStringFunc(template, func(text string) string {
			parts := placeholder.FindStringSubmatch(text)
			switch prefix, value := parts[1], values[parts[3]]; {
			case value == "":
				return ""
			case parts[2] == "":
				return prefix + value
			default:
				return prefix + strings.ReplaceAll(url.QueryEscape(value), "+", "%20")
			}
		})
	}
	return data
}

// URI returns the key "uri" of a role's connection Secret, without the password. It also works if the role is read-only.
func (d Deployment) URI(role regions.DeclaredRole) string {
	return d.expandTemplates(role, "", true)["uri"]
}

// secretData omits empty values. A cluster's Secret has the CA bundle of that cluster's replicas, so no other cluster can add a CA.
func (o *Observation) secretData(role regions.DeclaredRole, password string, state regions.ClusterState) map[string]string {
	data := o.expandTemplates(role, password, slices.Contains(o.report.ReadOnly, role.Name))
	data[KeyPassword], data[KeyNextPassword], data[KeyCA] = password, "", trustedBy(state)
	maps.DeleteFunc(data, func(_, value string) bool { return value == "" })
	for key, value := range role.SecretAnnotations {
		data[regions.SecretAnnotationPrefix+key] = value
	}
	return data
}

func trustedBy(state regions.ClusterState) string {
	return cmp.Or(state.Certificates, &regions.CertificatesState{}).Trusted
}

// ownKeys omits the keys that others have added to a Secret.
func (d Deployment) ownKeys(data map[string]string) map[string]string {
	own := map[string]string{}
	for key, value := range data {
		if _, isOwn := d.Topology.ProfileFacts().Configuration.Accounts.Secret[key]; isOwn || key == KeyPassword ||
			key == KeyNextPassword || key == KeyCA || strings.HasPrefix(key, regions.SecretAnnotationPrefix) {
			own[key] = value
		}
	}
	return own
}

// write is the new data of one Secret in one cluster.
type write struct {
	cluster, name string
	data          map[string]string
}

func send(ctx context.Context, s Store, writes []write) error {
	for _, w := range writes {
		if err := s.WriteConnectionSecret(ctx, w.cluster, w.name, w.data); err != nil {
			return fmt.Errorf("cannot write Secret %s in %s: %w", w.name, w.cluster, err)
		}
	}
	return nil
}

func (o *Observation) trustWrites() (writes []write) {
	for _, name := range o.Topology.ConnectionSecretNames() {
		for _, state := range o.States {
			if data, trusted := o.ownKeys(o.secrets[name][state.Cluster]), trustedBy(state); len(data) > 0 && trusted != "" &&
				data[KeyCA] != trusted {
				data[KeyCA] = trusted
				writes = append(writes, write{state.Cluster, name, data})
			}
		}
	}
	return writes
}

// IsTrustOutdated reports whether UpdateTrust would change a Secret.
func (o *Observation) IsTrustOutdated() bool { return len(o.trustWrites()) > 0 }

// UpdateTrust updates only the CA bundle of the Secrets that exist.
func (o *Observation) UpdateTrust(ctx context.Context, s Store) error {
	return send(ctx, s, o.trustWrites())
}
