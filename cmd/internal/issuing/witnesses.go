package issuing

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

const askingPatience = 5 * time.Second

// FindCA determines which clusters store the deployment's CA, and which CA its replicas trust.
func (p Certificates) FindCA(ctx context.Context, observed []planner.Observation) planner.CA {
	return p.findCA(ctx, observed, p.witnesses(ctx, planner.States(observed)))
}

func (p Certificates) findCA(ctx context.Context, observed []planner.Observation, witnesses []certificates.Witness) planner.CA {
	out := planner.CA{Asked: true, Trust: certificates.Agreed(witnesses)}
	found, copies, silent, err := keeping{p}.read(ctx, planner.Answering(observed))
	if found.Present == nil {
		err = cmp.Or(err, silent)
	}
	if _, forbidden := errors.AsType[*kube.Forbidden](err); forbidden {
		out.Unread = err.Error()
	} else if err != nil {
		out.Problem = err.Error()
	}
	if err == nil && found.Present != nil {
		out.Kept = string(found.Present.Certificate())
		if found.Next != nil {
			out.Kept += string(found.Next.Certificate())
		}
		if found.Present.Lost() {
			out.Replaces = found.From(found.Since)
		}
		for _, cluster := range planner.Answering(observed) {
			if copies[cluster].Present != nil {
				out.KeptIn = append(out.KeptIn, cluster)
			}
		}
	}
	return out
}

// witnesses returns the CA bundle that each cluster records, and a report from each running replica that uses TLS.
func (p Certificates) witnesses(ctx context.Context, states []regions.ClusterState) []certificates.Witness {
	var out []certificates.Witness
	for _, state := range states {
		recorded := state.Record.Trust.Trusted
		if recorded == "" && state.Certificates != nil {
			recorded = state.Certificates.Trusted
		}
		out = append(out, certificates.Witness{Cluster: state.Cluster, Trusted: recorded})
	}
	var group sync.WaitGroup
	var mu sync.Mutex
	for _, state := range states {
		for _, pod := range state.Pods {
			if !pod.Running() || planner.RunsInsecurely(p.Topology, state, pod) {
				continue
			}
			group.Go(func() {
				told := p.asks(ctx, pod.ID)
				mu.Lock()
				defer mu.Unlock()
				out = append(out, told)
			})
		}
	}
	group.Wait()
	return out
}

// testimony reads a replica's mounted CA bundle, if its image can print files, and the certificate that it serves.
func (p Certificates) testimony(ctx context.Context, id regions.ReplicaID) certificates.Witness {
	out := certificates.Witness{Cluster: id.Cluster, Replica: id.Pod()}
	if p.ReadOnly {
		out.Silent = "not queried because of --read-only"
		return out
	}
	ctx, cancel := context.WithTimeout(ctx, askingPatience)
	defer cancel()
	var printErr, showErr error
	var group sync.WaitGroup
	group.Go(func() { out.Trusted, printErr = p.printed(ctx, id) })
	group.Go(func() {
		chain, err := p.ShownChain(ctx, id)
		if showErr = err; err == nil {
			out.Shown = string(certificates.Encode(chain[:1]))
		}
	})
	group.Wait()
	if out.Trusted == "" && out.Shown == "" {
		out.Silent = errors.Join(printErr, showErr).Error()
	}
	return out
}

// printed returns the CA bundle in a replica's container, or "" if its image cannot print files.
func (p Certificates) printed(ctx context.Context, id regions.ReplicaID) (string, error) {
	return p.printedFile(ctx, id, p.Profile.Certificates.Trusted)
}

// printedFile does the same for any file in the certificate directory.
func (p Certificates) printedFile(ctx context.Context, id regions.ReplicaID, name string) (string, error) {
	facts := p.Profile.Certificates
	if len(facts.Print) == 0 {
		return "", nil
	}
	file := path.Join(p.Topology.CertificatesDirectory(), name)
	result, err := p.Exec(ctx, id, append(append([]string{}, facts.Print...), file))
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("%s: cannot read %s: exit code %d: %s", id, file, result.ExitCode, strings.TrimSpace(result.Stderr))
	}
	if err != nil {
		return "", err
	}
	if _, err := certificates.Parse([]byte(result.Stdout)); err != nil {
		return "", fmt.Errorf("%s: %s: %w", id, file, err)
	}
	return result.Stdout, nil
}

// Arrived reports whether a replica's container has its cluster's current CA bundle.
func (p Certificates) Arrived(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error) {
	if len(p.Profile.Certificates.Print) == 0 {
		return true, nil // cannot be checked
	}
	trusted, err := p.printed(ctx, id)
	return strings.TrimSpace(trusted) == strings.TrimSpace(state.Trusted), err
}

// Own returns the certificates that a replica serves and has mounted. Those that cannot be read stay empty.
func (p Certificates) Own(ctx context.Context, id regions.ReplicaID) planner.OwnCertificate {
	var out planner.OwnCertificate
	if p.ReadOnly {
		return out
	}
	ctx, cancel := context.WithTimeout(ctx, 3*askingPatience) // several sequential queries
	defer cancel()
	out.Trusted, _ = p.printed(ctx, id)
	for _, f := range p.Profile.Certificates.Issued {
		if f.Server && out.File == "" {
			out.File, _ = p.printedFile(ctx, id, f.File+".crt")
		}
	}
	chain, err := p.ShownChain(ctx, id)
	out.Shown = string(certificates.Encode(chain))
	if port := p.Profile.Running.TLS.Callers.Port; port != "" {
		peer, peerErr := p.shownAt(ctx, id, port)
		out.Peer = string(certificates.Encode(peer))
		if err = cmp.Or(err, peerErr); err != nil {
			out.Unseen = err.Error()
		}
	}
	return out
}
