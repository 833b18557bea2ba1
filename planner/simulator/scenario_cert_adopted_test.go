package simulator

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
	tlsBuiltinOptional = "mode: builtin, certificates: optional, services: [peers]"
	tlsBuiltinRequired = "mode: builtin, services: [peers]"
	tlsUserSecret      = "mode: secret, files: {ca: /tls/ca.crt, cert: /tls/tls.crt, key: /tls/tls.key}"
)

func (w testTopology) withTLS(tls string) testTopology {
	return w.withAdoptedEdit(func(o *adoptedDatabase) { o.tls = tls })
}

func (w testTopology) withBase(base string) testTopology {
	return w.withAdoptedEdit(func(o *adoptedDatabase) { o.base = base })
}

func (f *testSimulator) assertRefusalCodes(what string, plan *planner.Plan, want ...string) {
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
func TestToggleTLSAfterRegionExpansion(t *testing.T) {
	from := adoptedEtcd(3)
	to, all := from.expandedToRegions(1, 1, 1), map[string]func(*testSimulator){}
	for crashAt := 0; crashAt < maxTLSMigrationWrites; crashAt += sampling.Size(t, 15, 5) {
		all[fmt.Sprint(crashAt)] = func(f *testSimulator) {
			f.mustRun(f.prepareApply(from, "adopted"))
			f.mustRun(f.prepareApply(to, "spread"))
			for i, tls := range []string{tlsBuiltinOptional, tlsBuiltinRequired, tlsBuiltinOptional, ""} {
				if f.applyAndCrashAfterWrites(to.withTLS(tls), fmt.Sprint("move ", i), crashAt) {
					f.mustRun(f.prepareApply(to.withTLS(tls), fmt.Sprint("again ", i)))
				}
				f.assertPeerURLScheme(map[bool]string{true: "https", false: "http"}[tls == tlsBuiltinRequired])
				f.assertAdvertisedNames(to)
			}
		}
	}
	runScenarios(t, all)
}

func TestTLSRefusalsForAdoptedManifests(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		from := adoptedEtcd(3)
		refused := func(what string, w testTopology, want ...string) {
			f.assertRefusalCodes(what, f.prepareApply(w, what).plan, want...)
		}
		f.mustRun(f.prepareApply(from, "adopted"))
		named := from.withCrossClusterDNSNames()
		refused("with the new names", named.withTLS(tlsBuiltinOptional), "certificates-later")
		f.mustRun(f.prepareApply(named, "named"))
		refused("with new members", from.expandedToRegions(3, 3, 3).withTLS(tlsBuiltinOptional), "certificates-later")
		refused("in one run", named.withTLS(tlsBuiltinRequired), "security-changed")
		refused("by the manifests", named.withBase("secure").withTLS(tlsUserSecret), "security-changed")
		refused("without the Service", named.withTLS("mode: builtin, certificates: optional"), "certificate-names")
		refused("beside a flag", named.withBase("secure").withTLS(tlsBuiltinOptional), "certificates-in-base")
		old := named.withTLS(tlsBuiltinOptional)
		old.image = "example.com/etcd:v3.5.30"
		refusals := f.prepareApply(old, "old").plan.Refusals
		if !slices.ContainsFunc(refusals, func(r planner.Refusal) bool { return r.Code == "certificates-later" }) {
			t.Error("a version without the variables is not refused")
		}
		f.mustRun(f.prepareApply(named.withBase("probed").withTLS(tlsBuiltinOptional), "optional"))
		refused("with a probe", named.withBase("probed").withTLS(tlsBuiltinRequired), "probe-uncertified")
		refused("without it", named.withTLS(tlsBuiltinRequired))
	})
}

// fakeUserCertificates issues the user-provided certificates that members present. {pod} and {cluster} in a name are replaced for each
// member.
type fakeUserCertificates struct {
	ca           *certificates.CA
	f            *testSimulator
	client, peer []string
}

func (f *testSimulator) newFakeUserCertificates(client, peer []string) fakeUserCertificates {
	return fakeUserCertificates{mustValue(certificates.NewCA("theirs", f.now(), rand.Reader)), f, client, peer}
}

func (s fakeUserCertificates) ReadUserCertificate(_ context.Context, id regions.ReplicaID) planner.UserCertificate {
	issue := func(names []string) string {
		want := certificates.Requirement{User: "etcd", Server: true, Client: true}
		for _, name := range names {
			if address := net.ParseIP(name); address != nil {
				want.Addresses = append(want.Addresses, address)
			} else {
				want.Names = append(want.Names, strings.NewReplacer("{pod}", id.Pod(), "{cluster}", id.Cluster).Replace(name))
			}
		}
		return string(mustValue(s.ca.Issue(want, s.f.now(), rand.Reader)).Certificate)
	}
	if s.peer == nil {
		return planner.UserCertificate{Served: issue(s.client), ReadError: "connection refused"}
	}
	return planner.UserCertificate{Served: issue(s.client), Peer: issue(s.peer)}
}

// prepareApply plans an apply with the certificates that the replicas present.
func (s fakeUserCertificates) prepareApply(w testTopology) *preparedRun {
	in := s.f.observeInput(w, "spread")
	in.UserSecrets.Certificates = map[regions.ReplicaID]planner.UserCertificate{}
	for _, id := range planner.ReplicasToCheckCertificates(in) {
		in.UserSecrets.Certificates[id] = s.ReadUserCertificate(context.Background(), id)
	}
	return s.f.preparePlan(in, planner.Build(in), "spread")
}

const (
	clusterLocalWildcardSAN = "*.peers.bank.svc.cluster.local"
	dnsZoneWildcardSAN      = "*.{cluster}.bank.example.com"
	dnsZonePodSAN           = "{pod}.{cluster}.bank.example.com"
)

func TestUserProvidedCertificateSANsAreValidated(t *testing.T) {
	t.Parallel()
	client, peer, names := []string{clusterLocalWildcardSAN, dnsZoneWildcardSAN, "127.0.0.1"}, []string{
		clusterLocalWildcardSAN,
		dnsZonePodSAN,
	}, []string{"certificate-names"}
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		from := adoptedEtcd(3).withBase("secure").withTLS(tlsUserSecret)
		f.mustRun(f.prepareApply(from, "adopted"))
		for name, c := range map[string]struct {
			base               string
			client, peer, want []string
		}{
			"all names":                       {"secure", client, peer, nil},
			"clients without the new name":    {"secure", []string{clusterLocalWildcardSAN, "127.0.0.1"}, peer, names},
			"clients without loopback":        {"secure", client[:2], peer, names},
			"peers without the new name":      {"anywhere", client, peer[:1], names},
			"peers without the previous name": {"secure", client, peer[1:], names},
			"peers by a wildcard":             {"secure", client, client, names},
			"a wildcard from any address":     {"anywhere", client, client, nil},
			"another common name":             {"allowed", client, peer, names},
			"peer port unreachable":           {"secure", client, nil, []string{"certificate-unseen"}},
		} {
			f.assertRefusalCodes(name, f.newFakeUserCertificates(c.client, c.peer).prepareApply(from.expandedToRegions(1, 1,
				1).withBase(c.base)).plan, c.want...)
		}
		f.assertRefusalCodes("without certificates", f.prepareApply(from.withCrossClusterDNSNames().withTLS(""), "none").plan,
			"security-changed")
	})
}

// A new member whose peers would reject its certificate is not promoted. A re-run resumes once its Secret is fixed.
func TestLearnerWithWrongCertificateIsNotPromoted(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		from := adoptedEtcd(3).withBase("secure").withTLS(tlsUserSecret)
		to, client := from.expandedToRegions(1, 1, 1), []string{clusterLocalWildcardSAN, dnsZoneWildcardSAN, "127.0.0.1"}
		f.mustRun(f.prepareApply(from, "adopted"))
		expand := func(peer string) error {
			s := f.newFakeUserCertificates(client, []string{clusterLocalWildcardSAN, peer})
			c := s.prepareApply(to)
			defer c.cancel()
			f.assertRefusalCodes(peer, c.plan)
			ports := c.enginePorts()
			ports.UserCertificates = s
			return rollout.Run(c.ctx, ports, c.work, c.plan)
		}
		err := expand("{pod}.east.bank.example.com")
		f.readLocked(func() {
			members := f.database.members.currentMembers()
			if err == nil || len(members) != 4 || members[3].isVoter() {
				t.Errorf("the run ended with %v and %d members\n%s", err, len(members), f.logTail())
			}
		})
		if err := expand(dnsZonePodSAN); err != nil {
			t.Fatalf("%v\n%s", err, f.logTail())
		}
		f.assertAdvertisedNames(to)
		f.assertPeerURLScheme("https")
	})
}
