package certificates

import (
	"errors"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// NewKeylessCA returns a CA whose key is permanently lost, from the replicas' PEM trust bundle. It cannot sign, and stays trusted until all
// certificates are reissued by the next CA.
func NewKeylessCA(trusted string) (*CA, error) {
	chain, err := regions.ParseCertificates([]byte(trusted))
	if err == nil && len(chain) == 0 {
		err = errors.New("cannot determine which CAs the replicas trust")
	}
	if err != nil {
		return nil, err
	}
	return &CA{chain: chain}, nil
}

// GenerationAfterKeyLoss returns the first generation after last in which replicas trust both the lost CAs and the next one.
func GenerationAfterKeyLoss(last int) int {
	return (last+rotationPhaseCount-1)/rotationPhaseCount*rotationPhaseCount + PhaseTrustBoth
}

// IsKeyLost reports whether the CA has no private key.
func (a *CA) IsKeyLost() bool { return a != nil && a.key == nil }

func (a *CA) canSign(now time.Time) bool { return !a.IsKeyLost() && !a.IsExpired(now) }

// CarryOverChains returns a cluster's current certificates for the first phase of replacing a CA whose key is lost, so that all replicas
// trust the next CA before any presents a certificate from it. The next CA is appended to each chain; serving it proves that a replica
// has loaded the new trust bundle. If ok is false, the next CA must issue new certificates.
func (a CAs) CarryOverChains(
	generation int, current map[string]string, wanted []Requirement, now time.Time,
) (chains map[string]string, ok bool) {
	if !a.Present.IsKeyLost() || a.Next == nil || generation-a.Since != PhaseTrustBoth {
		return nil, false
	}
	files := ClusterFiles{Trusted: string(a.TrustBundle(generation)), Chains: maps.Clone(current)}
	for _, want := range wanted {
		if files.DescribeProblem(want, nil, now) != "" {
			return nil, false
		}
		chain := parseOrEmpty(files.Chains[want.File])
		if !containsCertificate(chain, a.Next.chain[0]) {
			files.Chains[want.File] = string(Encode(append(slices.Clip(chain), a.Next.chain[0])))
		}
	}
	return files.Chains, true
}

// predatesCAKeyLoss reports whether a chain ends with an unrelated trusted CA, as CarryOverChains leaves it.
func (h ClusterFiles) predatesCAKeyLoss(file string) bool {
	chain, trusted := parseOrEmpty(h.Chains[file]), parseOrEmpty(h.Trusted)
	return len(chain) > 1 && len(issuersAmong(chain[0], chain[len(chain)-1:])) == 0 && containsCertificate(trusted, chain[len(chain)-1])
}
