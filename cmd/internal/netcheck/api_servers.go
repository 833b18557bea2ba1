package netcheck

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// apiServer is where the in-cluster DNS servers of other clusters connect to watch a cluster.
type apiServer struct {
	cluster    string
	address    string // host:port
	serverName string // that its certificate must have
	ca         []byte // PEM
}

// APIServerProblem returns why the pods of other clusters certainly cannot use a cluster's API server address, or "". In a sandbox,
// loopback addresses work, because simulated pods are local processes.
func APIServerProblem(client *kube.Cluster, c regions.Cluster, sandbox bool) string {
	if _, err := findAPIServer(client, c, sandbox); err != nil {
		return texts.SafeLine(strings.TrimPrefix(err.Error(), "cluster "+c.Name+": "))
	}
	return ""
}

func findAPIServer(client *kube.Cluster, c regions.Cluster, sandbox bool) (apiServer, error) {
	endpoint, err := client.Endpoint(c.APIServer)
	if err != nil {
		return apiServer{}, err
	}
	location, err := url.Parse(endpoint.Server)
	if err != nil {
		return apiServer{}, fmt.Errorf("cannot parse the API server address: %w", err)
	}
	host := location.Hostname()
	address := net.JoinHostPort(host, cmp.Or(location.Port(), "443"))
	if ip, _ := netip.ParseAddr(host); !sandbox && (ip.IsLoopback() || ip.IsUnspecified() || host == "localhost") {
		return apiServer{}, fmt.Errorf("the API server address %s is a loopback address, which pods in other clusters cannot use", address)
	}
	return apiServer{cluster: c.Name, address: address, serverName: cmp.Or(endpoint.TLSServerName, host), ca: endpoint.CA}, nil
}

// apiServersWatchedFrom omits the addresses that have an APIServerProblem.
func (p *networkProber) apiServersWatchedFrom(cluster string) []apiServer {
	if p.Topology.InClusterDNSServer() == nil || p.options.OnlyConnectivity {
		return nil
	}
	var out []apiServer
	for _, name := range lists.Difference(p.reachableClusters(), []string{cluster}) {
		c, _ := p.Topology.ClusterByName(name)
		if server, err := findAPIServer(p.Clusters[name], c, p.observed[name].State.Sandbox); err == nil {
			out = append(out, server)
		}
	}
	return out
}

func (s apiServer) tcpQuery() preflight.ProbeQuery {
	return preflight.ProbeQuery{Kind: preflight.QueryTCP, Target: s.address, To: s.cluster}
}

func (s apiServer) tlsQuery() preflight.ProbeQuery {
	return preflight.ProbeQuery{Kind: preflight.QueryTLS, Target: s.address + "/" + s.serverName, To: s.cluster}
}

// checkAPIServers adds the connections to the other clusters' API servers to the report. The DNS servers never use the host network, so
// a probe pod that does cannot stand in for them.
func (p *networkProber) checkAPIServers(ctx context.Context, pod *probePod, report *preflight.ProbeReport) {
	servers := p.apiServersWatchedFrom(pod.cluster)
	if len(servers) == 0 {
		return
	}
	if job := pod.job; job.HostNetwork {
		job.Name, job.HostNetwork = job.Name+"-api", false
		var problem *preflight.ProbeReport
		if pod, problem = p.startProbePod(ctx, pod.cluster, job); problem != nil {
			report.APIServersUnchecked = problem.Problem
			return
		}
	}
	queries := lists.FlatMap(servers, func(s apiServer) []preflight.ProbeQuery {
		return []preflight.ProbeQuery{s.tcpQuery(), s.tlsQuery()}
	})
	results, err := p.runQueries(ctx, pod, queries)
	if err != nil {
		report.APIServersUnchecked = err.Error()
		return
	}
	report.APIServers = lists.Map(servers, func(s apiServer) preflight.NetworkPath { return s.evaluate(pod.cluster, results, p.Now()) })
}

// evaluate requires a certificate from the cluster's CA, because a private address may lead to the probe's own API server instead.
func (s apiServer) evaluate(from string, results []preflight.ProbeResult, now time.Time) preflight.NetworkPath {
	path := preflight.NetworkPath{From: from, To: s.cluster, Target: s.address, Error: s.tcpQuery().ResultIn(results).Error}
	switch handshake := s.tlsQuery().ResultIn(results); {
	case path.Error != "":
	case handshake.Error != "":
		path.Error = "the TLS handshake failed: " + handshake.Error
	default:
		if err := s.verifyChain(handshake.Detail, now); err != nil {
			path.Error, path.WrongPeer = err.Error(), true
		}
		path.Verified = path.Error == ""
	}
	return path
}

func (s apiServer) verifyChain(encoded string, now time.Time) error {
	der, _ := base64.StdEncoding.DecodeString(encoded) // truncated DER does not parse
	chain, err := x509.ParseCertificates(der)
	if err != nil || len(chain) == 0 {
		return errors.New("the server sent no valid certificate")
	}
	options := x509.VerifyOptions{DNSName: s.serverName, Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: now}
	options.Roots.AppendCertsFromPEM(s.ca)
	for _, certificate := range chain[1:] {
		options.Intermediates.AddCert(certificate)
	}
	_, err = chain[0].Verify(options)
	return err
}
