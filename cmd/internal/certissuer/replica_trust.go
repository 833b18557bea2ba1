package certissuer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/kube"
)

const replicaQueryTimeout = 5 * time.Second

// FindCA determines which clusters store the deployment's CA, and which CA its replicas trust.
func (p Issuer) FindCA(ctx context.Context, observed []planner.Observation) planner.CA {
	return p.findCAFromReports(ctx, observed, p.collectTrustReports(ctx, planner.ReachableStates(observed)))
}

func (p Issuer) findCAFromReports(ctx context.Context, observed []planner.Observation, reports []certificates.TrustReport) planner.CA {
	out := planner.CA{WasRead: true, Trust: certificates.ComputeMajorityTrust(reports)}
	found, copies, unreachable, err := caStore{p}.readCACopies(ctx, planner.ReachableClusters(observed))
	if found.Present == nil {
		err = cmp.Or(err, unreachable)
	}
	if saved := p.CA.Saved; err == nil && saved != nil {
		found.Present = cmp.Or(found.Present, saved)
		out.Supplied = saved.Equal(found.Present)
	}
	if _, forbidden := errors.AsType[*kube.Forbidden](err); forbidden {
		out.Unread = err.Error()
	} else if err != nil {
		out.Problem = err.Error()
	}
	if err == nil && found.Present != nil {
		out.Retained = string(found.Present.Certificate())
		if found.Next != nil {
			out.Retained += string(found.Next.Certificate())
		}
		if found.Present.IsKeyLost() {
			out.Replaces = found.IssuingGeneration(found.Since)
		}
		for _, cluster := range planner.ReachableClusters(observed) {
			if copies[cluster].Present != nil {
				out.RetainedIn = append(out.RetainedIn, cluster)
			}
		}
	}
	return out
}

// collectTrustReports returns the CA bundle that each cluster records, and a report from each running replica that uses TLS.
func (p Issuer) collectTrustReports(ctx context.Context, states []regions.ClusterState) []certificates.TrustReport {
	var out []certificates.TrustReport
	for _, state := range states {
		recorded := state.Stored.Trust.Trusted
		if recorded == "" && state.Certificates != nil {
			recorded = state.Certificates.Trusted
		}
		out = append(out, certificates.TrustReport{Cluster: state.Cluster, Trusted: recorded})
	}
	var group sync.WaitGroup
	var mu sync.Mutex
	for _, state := range states {
		for _, pod := range state.Pods {
			if !pod.Running() || planner.RunsWithoutTLS(p.Topology, state, pod) {
				continue
			}
			group.Go(func() {
				report := p.queryTrust(ctx, pod.ID)
				mu.Lock()
				defer mu.Unlock()
				out = append(out, report)
			})
		}
	}
	group.Wait()
	return out
}

// queryReplicaTrust reads a replica's mounted CA bundle, if its image can print files, and the certificate that it serves.
func (p Issuer) queryReplicaTrust(ctx context.Context, id regions.ReplicaID) certificates.TrustReport {
	out := certificates.TrustReport{Cluster: id.Cluster, Replica: id.Pod()}
	if p.ReadOnly {
		out.Problem = "not queried because of --read-only"
		return out
	}
	ctx, cancel := context.WithTimeout(ctx, replicaQueryTimeout)
	defer cancel()
	var readErr, handshakeErr error
	var group sync.WaitGroup
	group.Go(func() { out.Trusted, readErr = p.readMountedCABundle(ctx, id) })
	group.Go(func() {
		chain, err := p.FetchServedChain(ctx, id)
		if handshakeErr = err; err == nil {
			out.Served = string(certificates.Encode(chain[:1]))
		}
	})
	group.Wait()
	if out.Trusted == "" && out.Served == "" {
		out.Problem = errors.Join(readErr, handshakeErr).Error()
	}
	return out
}

// readMountedCABundle returns the CA bundle in a replica's container, or "" if its image cannot print files.
func (p Issuer) readMountedCABundle(ctx context.Context, id regions.ReplicaID) (string, error) {
	return p.readMountedCertificateFile(ctx, id, p.Profile.Certificates.Trusted)
}

// readMountedCertificateFile does the same for any file in the certificate directory.
func (p Issuer) readMountedCertificateFile(ctx context.Context, id regions.ReplicaID, name string) (string, error) {
	spec := p.Profile.Certificates
	if len(spec.Print) == 0 {
		return "", nil
	}
	file := path.Join(p.Topology.CertificatesDirectory(), name)
	result, err := p.Exec(ctx, id, append(append([]string{}, spec.Print...), file))
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("%s: cannot read %s: exit code %d: %s", id, file, result.ExitCode, strings.TrimSpace(result.Stderr))
	}
	if err != nil {
		return "", err
	}
	if _, err := regions.ParseCertificates([]byte(result.Stdout)); err != nil {
		return "", fmt.Errorf("%s: %s: %w", id, file, err)
	}
	return result.Stdout, nil
}

// HasCABundle reports whether a replica's container has its cluster's current CA bundle.
func (p Issuer) HasCABundle(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error) {
	if len(p.Profile.Certificates.Print) == 0 {
		return true, nil // cannot be checked
	}
	trusted, err := p.readMountedCABundle(ctx, id)
	return strings.TrimSpace(trusted) == strings.TrimSpace(state.Trusted), err
}

// ReadUserCertificate returns the certificates that a replica serves and has mounted. Those that cannot be read stay empty.
func (p Issuer) ReadUserCertificate(ctx context.Context, id regions.ReplicaID) planner.UserCertificate {
	var out planner.UserCertificate
	if p.ReadOnly {
		return out
	}
	ctx, cancel := context.WithTimeout(ctx, 3*replicaQueryTimeout) // several sequential queries
	defer cancel()
	out.Trusted, _ = p.readMountedCABundle(ctx, id)
	for _, f := range p.Profile.Certificates.Issued {
		if f.Server && out.File == "" {
			out.File, _ = p.readMountedCertificateFile(ctx, id, f.File+".crt")
		}
	}
	chain, err := p.FetchServedChain(ctx, id)
	out.Served = string(certificates.Encode(chain))
	if port := p.Profile.CommandLine.TLS.PeerAuth.Port; port != "" {
		peer, peerErr := p.fetchChainFromPort(ctx, id, port)
		out.Peer = string(certificates.Encode(peer))
		if err = cmp.Or(err, peerErr); err != nil {
			out.ReadError = err.Error()
		}
	}
	return out
}
