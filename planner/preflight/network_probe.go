package preflight

import (
	"cmp"
	"fmt"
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
)

// ProbeQuery is one network check to run inside a pod.
type ProbeQuery struct {
	Kind, Target string
	// To is the destination cluster of a QueryTCP.
	To string
}

// Argument encodes the query as a command-line argument of the probe.
func (q ProbeQuery) Argument() string { return q.Kind + "=" + q.Target }

// ProbeResult is the result of one ProbeQuery.
type ProbeResult struct {
	Kind, Target string
	RTT          time.Duration // set for a QueryTCP
	Error        string        // empty: success
}

// Line formats the result as a probe prints it: four tab-separated fields, with the round-trip time in microseconds.
func (a ProbeResult) Line() string {
	result, detail := "ok", strconv.FormatInt(a.RTT.Microseconds(), 10)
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
		switch micros, err := strconv.ParseInt(parts[3], 10, 64); {
		case parts[2] == "ok" && err == nil && micros >= 0:
			a.RTT = time.Duration(micros) * time.Microsecond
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
}

// ProbeReport holds the results of the network checks from inside one cluster.
type ProbeReport struct {
	By    string // the pod that ran the checks
	Paths []NetworkPath
	Names []ProbeResult
	// Problem is why the checks could not run, and Mend is the hint to fix it. Doubt is true if the problem is not a fault of the
	// cluster, for example if the image lacks the tools.
	Problem, Mend string
	Doubt         bool
}

// NewProbeReport matches the results of a cluster's probe with its queries. A query without a result counts as failed.
func NewProbeReport(cluster, pod string, queries []ProbeQuery, results []ProbeResult) *ProbeReport {
	p := &ProbeReport{By: pod}
	for _, q := range queries {
		i := slices.IndexFunc(results, func(a ProbeResult) bool { return a.Kind == q.Kind && a.Target == q.Target })
		a := ProbeResult{Kind: q.Kind, Target: q.Target, Error: "the network check returned no result"}
		if i >= 0 {
			a = results[i]
		}
		if q.Kind == QueryTCP {
			p.Paths = append(p.Paths, NetworkPath{
				From: cluster, To: q.To, Target: q.Target, RTT: a.RTT, Micros: a.RTT.Microseconds(), Error: a.Error,
			})
			continue
		}
		p.Names = append(p.Names, a)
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
	case p.Problem != "" && p.Doubt:
		ch.addFinding(Warning, check, p.Problem, p.Mend)
		return
	case p.Problem != "":
		ch.addFinding(Failed, check, p.Problem, p.Mend)
		return
	}
	ch.checkTCPConnectivity(check, p)
	ch.checkDNSResolution("pod-dns", p)
}

func (ch *checker) checkTCPConnectivity(check string, p *ProbeReport) {
	slowest := map[string]time.Duration{}
	var order []string
	failed := false
	for _, path := range p.Paths {
		if path.Error != "" {
			failed = true
			ch.addFinding(Failed, check, fmt.Sprintf("cannot open a TCP connection to cluster %s at %s: %s", path.To, path.Target,
				path.Error),
				fmt.Sprintf("check that routes, firewalls and NetworkPolicies allow pods in %s to reach pods in %s on that port",
					path.From, path.To))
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
	ch.addFinding(OK, check, "pods reach "+strings.Join(rtts, ", "), "")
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
