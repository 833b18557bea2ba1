package fleet

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

const (
	ownOptional = "mode: builtin, certificates: optional, services: [peers]"
	ownRequired = "mode: builtin, services: [peers]"
	ownSecret   = "mode: secret, files: {ca: /tls/ca.crt, cert: /tls/tls.crt, key: /tls/tls.key}"
)

func (w wanted) withTLS(tls string) wanted { return w.owning(func(o *own) { o.tls = tls }) }

func (w wanted) ofBase(base string) wanted { return w.owning(func(o *own) { o.base = base }) }

func (f *fleet) refusedWith(what string, plan *planner.Plan, want ...string) {
	f.t.Helper()
	var codes []string
	for _, r := range plan.Refusals {
		codes = append(codes, r.Code)
	}
	if !slices.Equal(slices.Compact(slices.Sorted(slices.Values(codes))), want) {
		f.t.Errorf("%s: want %v, got refusals %+v", what, want, plan.Refusals)
	}
}

// An adopted etcd enables TLS after its expansion to three regions, and disables it again, wherever the runs crash.
func TestCertificatesAfterSpreading(t *testing.T) {
	from := adoptedEtcd(3)
	to, all := from.spreadTo(1, 1, 1), map[string]func(*fleet){}
	for dies := 0; dies < moveWrites; dies += sampling.Size(t, 15, 5) {
		all[fmt.Sprint(dies)] = func(f *fleet) {
			f.must(f.prepare(from, "adopted"))
			f.must(f.prepare(to, "spread"))
			for i, tls := range []string{ownOptional, ownRequired, ownOptional, ""} {
				if f.dies(to.withTLS(tls), fmt.Sprint("move ", i), dies) {
					f.must(f.prepare(to.withTLS(tls), fmt.Sprint("again ", i)))
				}
				f.findEachOther(map[bool]string{true: "https", false: "http"}[tls == ownRequired])
				f.knownAs(to)
			}
		}
	}
	scenarios(t, all)
}

func TestCertificatesOverOwnManifestsAreRefused(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		from := adoptedEtcd(3)
		refused := func(what string, w wanted, want ...string) { f.refusedWith(what, f.prepare(w, what).plan, want...) }
		f.must(f.prepare(from, "adopted"))
		named := from.renamed()
		refused("with the new names", named.withTLS(ownOptional), "certificates-later")
		f.must(f.prepare(named, "named"))
		refused("with new members", from.spreadTo(3, 3, 3).withTLS(ownOptional), "certificates-later")
		refused("in one run", named.withTLS(ownRequired), "security-changed")
		refused("by the manifests", named.ofBase("secure").withTLS(ownSecret), "security-changed")
		refused("without the Service", named.withTLS("mode: builtin, certificates: optional"), "certificate-names")
		refused("beside a flag", named.ofBase("secure").withTLS(ownOptional), "certificates-in-base")
		old := named.withTLS(ownOptional)
		old.image = "example.com/etcd:v3.5.30"
		refusals := f.prepare(old, "old").plan.Refusals
		if !slices.ContainsFunc(refusals, func(r planner.Refusal) bool { return r.Code == "certificates-later" }) {
			t.Error("a version without the variables is not refused")
		}
		f.must(f.prepare(named.ofBase("probed").withTLS(ownOptional), "optional"))
		refused("with a probe", named.ofBase("probed").withTLS(ownRequired), "probe-uncertified")
		refused("without it", named.withTLS(ownRequired))
	})
}

// shows issues the user-provided certificates that members present. {pod} and {cluster} in a name are replaced for each member.
type shows struct {
	ca           *certificates.CA
	f            *fleet
	client, peer []string
}

func (f *fleet) showing(client, peer []string) shows {
	return shows{certain(certificates.NewCA("theirs", f.now(), rand.Reader)), f, client, peer}
}

func (s shows) Own(_ context.Context, id regions.ReplicaID) planner.OwnCertificate {
	issue := func(names []string) string {
		want := certificates.Wanted{User: "etcd", Server: true, Client: true}
		for _, name := range names {
			if address := net.ParseIP(name); address != nil {
				want.Addresses = append(want.Addresses, address)
			} else {
				want.Names = append(want.Names, strings.NewReplacer("{pod}", id.Pod(), "{cluster}", id.Cluster).Replace(name))
			}
		}
		return string(certain(s.ca.Issue(want, s.f.now(), rand.Reader)).Certificate)
	}
	if s.peer == nil {
		return planner.OwnCertificate{Shown: issue(s.client), Unseen: "connection refused"}
	}
	return planner.OwnCertificate{Shown: issue(s.client), Peer: issue(s.peer)}
}

// plans plans an apply with the certificates that the replicas present.
func (s shows) plans(w wanted) *command {
	in := s.f.input(w, "spread")
	in.OwnSecrets.Certificates = map[regions.ReplicaID]planner.OwnCertificate{}
	for _, id := range planner.CertificatesAsks(in) {
		in.OwnSecrets.Certificates[id] = s.Own(context.Background(), id)
	}
	return s.f.command(in, planner.Build(in), "spread")
}

const (
	formerNames = "*.peers.bank.svc.cluster.local"
	zoneNames   = "*.{cluster}.bank.example.com"
	zoneName    = "{pod}.{cluster}.bank.example.com"
)

func TestCertificatesOfOthersAreJudged(t *testing.T) {
	t.Parallel()
	client, peer, names := []string{formerNames, zoneNames, "127.0.0.1"}, []string{formerNames, zoneName}, []string{"certificate-names"}
	simulate(t, defaults(), func(f *fleet) {
		from := adoptedEtcd(3).ofBase("secure").withTLS(ownSecret)
		f.must(f.prepare(from, "adopted"))
		for name, c := range map[string]struct {
			base               string
			client, peer, want []string
		}{
			"all names":                       {"secure", client, peer, nil},
			"clients without the new name":    {"secure", []string{formerNames, "127.0.0.1"}, peer, names},
			"clients without loopback":        {"secure", client[:2], peer, names},
			"peers without the new name":      {"anywhere", client, peer[:1], names},
			"peers without the previous name": {"secure", client, peer[1:], names},
			"peers by a wildcard":             {"secure", client, client, names},
			"a wildcard from any address":     {"anywhere", client, client, nil},
			"another common name":             {"allowed", client, peer, names},
			"peer port unreachable":           {"secure", client, nil, []string{"certificate-unseen"}},
		} {
			f.refusedWith(name, f.showing(c.client, c.peer).plans(from.spreadTo(1, 1, 1).ofBase(c.base)).plan, c.want...)
		}
		f.refusedWith("without certificates", f.prepare(from.renamed().withTLS(""), "none").plan, "security-changed")
	})
}

// A new member whose peers would reject its certificate is not promoted. A re-run resumes once its Secret is fixed.
func TestNewMemberShowsItsCertificates(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		from := adoptedEtcd(3).ofBase("secure").withTLS(ownSecret)
		to, client := from.spreadTo(1, 1, 1), []string{formerNames, zoneNames, "127.0.0.1"}
		f.must(f.prepare(from, "adopted"))
		spread := func(peer string) error {
			s := f.showing(client, []string{formerNames, peer})
			c := s.plans(to)
			defer c.cancel()
			f.refusedWith(peer, c.plan)
			ports := c.ports()
			ports.Own = s
			return rollout.Run(c.ctx, ports, c.work, c.plan)
		}
		err := spread("{pod}.east.bank.example.com")
		f.look(func() {
			members := f.database.roll.present()
			if err == nil || len(members) != 4 || members[3].votes() {
				t.Errorf("the run ended with %v and %d members\n%s", err, len(members), f.tail())
			}
		})
		if err := spread(zoneName); err != nil {
			t.Fatalf("%v\n%s", err, f.tail())
		}
		f.knownAs(to)
		f.findEachOther("https")
	})
}
