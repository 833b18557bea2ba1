package preflight

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
)

// The kinds of ProbeQuery.
const (
	QueryTCP       = "tcp"       // open and time a connection to Target (address:port)
	QueryResolver  = "name"      // resolve Target with the pod's resolver
	QueryDNSServer = "authority" // query an authoritative DNS server; Target is host:port/name
	// QueryIdentity checks that a probe pod replies with its nonce; Target is address:port/nonce. The result's Detail has the source
	// address as the client and the listener see it, separated by a space.
	QueryIdentity = "identity"
	// QueryTLS completes a TLS handshake; Target is host:port/server-name. The result's Detail is the certificate chain, as base64 DER.
	QueryTLS = "tls"
)

// ProbeQuery is one network check to run inside a pod.
type ProbeQuery struct {
	Kind, Target string
	// To is the destination cluster of a connection.
	To string
}

// Argument encodes the query as a command-line argument of the probe.
func (q ProbeQuery) Argument() string { return q.Kind + "=" + q.Target }

// IdentityQuery returns the QueryIdentity for the probe pod at address (ip:port).
func IdentityQuery(to, address, nonce string) ProbeQuery {
	return ProbeQuery{Kind: QueryIdentity, Target: address + "/" + nonce, To: to}
}

// ResultIn returns the query's result. A query without a result counts as failed.
func (q ProbeQuery) ResultIn(results []ProbeResult) ProbeResult {
	if i := slices.IndexFunc(results, func(a ProbeResult) bool { return a.Kind == q.Kind && a.Target == q.Target }); i >= 0 {
		return results[i]
	}
	return ProbeResult{Kind: q.Kind, Target: q.Target, Error: "the network check returned no result"}
}

// IsProbeOutdated reports whether the results come from a quorate version that lacks one of the kinds of query.
func IsProbeOutdated(results []ProbeResult) bool {
	return slices.ContainsFunc(results, func(a ProbeResult) bool { return strings.HasPrefix(a.Error, "unknown test kind") })
}

// ProbeResult is the result of one ProbeQuery.
type ProbeResult struct {
	Kind, Target string
	RTT          time.Duration // set for a QueryTCP
	Error        string        // empty: success
	Detail       string        // set for a successful QueryIdentity or QueryTLS
}

// Line formats the result as a probe prints it: four tab-separated fields, of which the last has the error, or the round-trip
// time in microseconds and the detail.
func (a ProbeResult) Line() string {
	result, detail := "ok", strings.TrimSpace(strconv.FormatInt(a.RTT.Microseconds(), 10)+" "+a.Detail)
	if a.Error != "" {
		result, detail = "failed", strings.Join(strings.Fields(a.Error), " ")
	}
	return strings.Join([]string{a.Kind, a.Target, result, detail}, "\t") + "\n"
}

// ParseProbeResults parses a probe's output. It ignores other lines, which the image may print.
func ParseProbeResults(output string) []ProbeResult {
	var out []ProbeResult
	for line := range strings.Lines(output) {
		parts := strings.SplitN(strings.TrimSuffix(line, "\n"), "\t", 4)
		if len(parts) != 4 {
			continue
		}
		a := ProbeResult{Kind: parts[0], Target: parts[1]}
		duration, detail, _ := strings.Cut(parts[3], " ")
		switch micros, err := strconv.ParseInt(duration, 10, 64); {
		case parts[2] == "ok" && err == nil && micros >= 0:
			a.RTT, a.Detail = time.Duration(micros)*time.Microsecond, detail
		case parts[2] == "failed":
			a.Error = cmp.Or(parts[3], "failed without an error message")
		default:
			continue
		}
		out = append(out, a)
	}
	return out
}

// NetworkPath is the result of connecting from a pod in one cluster to a pod in another.
type NetworkPath struct {
	From   string        `json:"from"`
	To     string        `json:"to"`
	Target string        `json:"target"` // address:port
	RTT    time.Duration `json:"-"`
	Micros int64         `json:"rtt_us,omitempty"` // the fastest handshake, in microseconds
	Error  string        `json:"error,omitempty"`
	// Verified is true if the intended peer identified itself. WrongPeer is true if the connection was accepted without that proof, in
	// which case Error is set too.
	Verified  bool `json:"verified,omitempty"`
	WrongPeer bool `json:"wrong_peer,omitempty"`
	// Source is the source address that the peer saw, if known. SourceRewritten is true if it is not the client's address.
	Source          string `json:"source,omitempty"`
	SourceRewritten bool   `json:"source_rewritten,omitempty"`
}

// applyIdentity adds the result of the path's QueryIdentity.
func (p *NetworkPath) applyIdentity(a ProbeResult) {
	if a.Error != "" {
		p.Error, p.WrongPeer = a.Error, true
		return
	}
	p.Verified = true
	local, seen, _ := strings.Cut(a.Detail, " ")
	if source, err := netip.ParseAddr(seen); err == nil && !source.IsLoopback() { // a sidecar proxy connects from loopback
		p.Source, p.SourceRewritten = seen, seen != local
	}
}

// ProbeReport holds the results of the network checks from inside one cluster.
type ProbeReport struct {
	By    string // the pod that ran the checks
	Paths []NetworkPath
	Names []ProbeResult
	// Problem is why the checks could not run, and Hint is the hint to fix it. IsInconclusive is true if the problem is not a fault of the
	// cluster, for example if the image lacks the tools.
	Problem, Hint  string
	IsInconclusive bool
	ProblemCode    string // the Finding.Code of Problem, if it has one
	// FromReplica is true if a replica ran the checks.
	FromReplica bool
	// Hairpin are the connections to the pod's own load balancer.
	Hairpin []NetworkPath
	// Nodes are the connections to the nodes of other clusters, which are tested if pods are not routable. A refused one has no Error.
	Nodes []NetworkPath
	// APIServers are the connections to the API servers of other clusters. APIServersUnchecked is why they could not be tested.
	APIServers          []NetworkPath
	APIServersUnchecked string
}

// NewProbeReport matches the results of a cluster's probe with its queries. A query without a result counts as failed.
func NewProbeReport(cluster, pod string, queries []ProbeQuery, results []ProbeResult) *ProbeReport {
	p := &ProbeReport{By: pod}
	if IsProbeOutdated(results) {
		p.Problem, p.Hint = "the probe image is from an older quorate version", useCurrentProbeHint
		return p
	}
	for _, q := range queries {
		a := q.ResultIn(results)
		if q.Kind != QueryTCP {
			if q.Kind != QueryIdentity {
				p.Names = append(p.Names, a)
			}
			continue
		}
		path := NetworkPath{From: cluster, To: q.To, Target: q.Target, RTT: a.RTT, Micros: a.RTT.Microseconds(), Error: a.Error}
		identity := slices.IndexFunc(queries, func(other ProbeQuery) bool {
			return other.Kind == QueryIdentity && other.To == q.To && strings.HasPrefix(other.Target, q.Target+"/")
		})
		if identity >= 0 && path.Error == "" {
			path.applyIdentity(queries[identity].ResultIn(results))
		}
		if q.To == cluster {
			p.Hairpin = append(p.Hairpin, path)
		} else {
			p.Paths = append(p.Paths, path)
		}
	}
	return p
}

// NetworkPaths returns the probed connections of all clusters, in order.
func NetworkPaths(clusters []TargetCluster) []NetworkPath {
	var out []NetworkPath
	for _, s := range clusters {
		if s.Probe != nil {
			out = append(out, s.Probe.Paths...)
		}
	}
	return out
}

// checkClusterDNS reports which cluster DNS the pods use, and how it resolves the replicas' names.
func (ch *checker) checkClusterDNS() {
	const check = "cluster-dns"
	d := ch.cluster.DNS
	switch {
	case d == nil:
	case d.Unknown != "":
		ch.addFinding(Warning, check, "cannot detect which cluster DNS the pods use: "+d.Unknown,
			"to see the required permissions, run `quorate rbac --mode preflight`")
	case d.Program == "":
		ch.addFinding(Warning, check, "the cluster DNS implementation was not recognised",
			"configure the cluster DNS to forward queries for the database's DNS zone to quorate's in-cluster DNS server")
	case d.Direct:
		ch.addFinding(OK, check, "the cluster DNS ("+d.Program+") needs no stub domain entry: the replicas query quorate's in-cluster DNS "+
			"server directly", "")
	default:
		ch.addFinding(OK, check, "the cluster DNS is "+d.Program+". If it cannot resolve the replicas' DNS names, add the stub domain "+
			"entry "+
			"that `quorate dns stub --cluster "+ch.cluster.Cluster+"` prints", "")
	}
}

// checkNetworkProbe evaluates the cluster's ProbeReport, if there is one.
func (ch *checker) checkNetworkProbe() {
	const check = "network"
	p := ch.cluster.Probe
	switch {
	case p == nil:
		return
	case p.Problem != "" && (p.IsInconclusive || p.ProblemCode == CodeNotChecked):
		ch.addCodedFinding(Warning, check, p.ProblemCode, p.Problem, p.Hint)
		return
	case p.Problem != "":
		ch.addCodedFinding(Failed, check, p.ProblemCode, p.Problem, p.Hint)
		return
	}
	ch.checkTCPConnectivity(check, p)
	ch.checkSourceAddresses(p)
	ch.checkHairpin(p)
	ch.checkDNSResolution("pod-dns", p)
}

func (ch *checker) checkTCPConnectivity(check string, p *ProbeReport) {
	slowest := map[string]time.Duration{}
	var order []string
	failed := false
	for _, path := range p.Paths {
		if path.Error != "" {
			failed = true
			ch.reportFailedPath(check, path)
			continue
		}
		if _, known := slowest[path.To]; !known {
			order = append(order, path.To)
		}
		slowest[path.To] = max(slowest[path.To], path.RTT)
	}
	if failed || len(p.Paths) == 0 {
		return
	}
	rtts := lists.Map(order, func(to string) string { return to + " in " + FormatRTT(slowest[to]) })
	reached, t := "pods reach "+strings.Join(rtts, ", "), ch.settings.Topology
	unverified := slices.ContainsFunc(p.Paths, func(path NetworkPath) bool { return !path.Verified })
	switch {
	case unverified && t != nil && t.UsesLoadBalancers():
		ch.addCodedFinding(Warning, check, CodeUnverified, "the load balancers of "+strings.Join(order, ", ")+" accept connections. That "+
			"does not prove that they forward them, because a load balancer may accept connections without a backend", useCurrentProbeHint)
	default:
		ch.addFinding(OK, check, reached, "")
	}
}

func (ch *checker) reportFailedPath(check string, path NetworkPath) {
	hint := fmt.Sprintf("check that routes, firewalls and NetworkPolicies allow pods in %s to reach pods in %s on that port",
		path.From, path.To)
	switch t := ch.settings.Topology; {
	case t != nil && t.UsesLoadBalancers():
		hint = fmt.Sprintf("check that routes, firewalls and network.loadBalancer.sourceRanges allow pods in %s to reach the load "+
			"balancers of %s, and that those reach their nodes. If pod CIDRs overlap or are not routed, enable source NAT (masquerading) "+
			"toward those load balancers, so that replies return to %s. If targets register slowly, raise --load-balancer-timeout",
			path.From, path.To, path.From)
	case t != nil && t.UsesHostNetwork():
		hint = fmt.Sprintf("check that routes and firewalls allow the nodes of %s to reach the nodes of %s on that port. If the nodes are "+
			"not routable, set `network.mode: loadBalancer`", path.From, path.To)
	case path.WrongPeer:
		hint = fmt.Sprintf("check whether the pod CIDRs of %s and %s overlap, or a proxy intercepts the connections", path.From, path.To)
	}
	if path.WrongPeer {
		ch.addCodedFinding(Failed, check, CodeWrongPeer, fmt.Sprintf("cannot reach cluster %s at %s: %s", path.To, path.Target,
			path.Error), hint)
		return
	}
	ch.addCodedFinding(Failed, check, CodeUnreachable, fmt.Sprintf("cannot open a TCP connection to cluster %s at %s: %s", path.To,
		path.Target, path.Error), hint)
}

func (ch *checker) checkDNSResolution(check string, p *ProbeReport) {
	failed := false
	for _, n := range p.Names {
		if n.Error == "" {
			continue
		}
		failed = true
		if n.Kind == QueryDNSServer {
			server, name, _ := strings.Cut(n.Target, "/")
			hint := "check that the DNS server is running, and that pods can reach its port over UDP and TCP"
			if strings.Contains(n.Error, "not authoritative") { // the probe pod reports errors as text
				hint = "the DNS server is reachable. Configure it to serve this zone to pods, or correct its address in the topology"
			}
			ch.addFinding(Failed, check, fmt.Sprintf("a pod cannot query DNS server %s for %s: %s", server, name, n.Error), hint)
			continue
		}
		ch.addFinding(Failed, check, fmt.Sprintf("a pod cannot resolve %s: %s", n.Target, n.Error),
			"check that the cluster DNS is working, and that it forwards queries for the database's DNS zone (see `quorate dns stub`)")
	}
	if !failed && len(p.Names) > 0 {
		ch.addFinding(OK, check, fmt.Sprintf("all %d DNS queries from a pod succeeded", len(p.Names)), "")
	}
}

// FormatRTT formats a round-trip time in milliseconds.
func FormatRTT(d time.Duration) string {
	if d < 10*time.Millisecond {
		return fmt.Sprintf("%.1f ms", float64(d.Microseconds())/1000)
	}
	return fmt.Sprintf("%d ms", d.Round(time.Millisecond).Milliseconds())
}
