package certificates

import (
	"errors"
	"maps"
	"slices"
	"time"
)

// Former returns an authority whose key is lost for good: it can sign nothing, and stays trusted until everybody has
// certificates of the next one. trusted are the certificates of all authorities that the replicas trust, as PEM.
func Former(trusted string) (*CA, error) {
	chain, err := Parse([]byte(trusted))
	if err == nil && len(chain) == 0 {
		err = errors.New("cannot determine which CAs the replicas trust")
	}
	if err != nil {
		return nil, err
	}
	return &CA{chain: chain}, nil
}

// AfterLoss returns the generation in which the replicas trust the next authority beside those whose keys are lost. last is
// the last generation before that.
func AfterLoss(last int) int { return (last+moves-1)/moves*moves + MoveTrustBoth }

// Lost tells whether there is no key.
func (a *CA) Lost() bool { return a != nil && a.key == nil }

// signs tells whether an authority can issue certificates.
func (a *CA) signs(now time.Time) bool { return !a.Lost() && !a.Ended(now) }

// Carried returns a cluster's present certificates, if it can keep them while their authority, whose key is lost, is
// replaced: so everybody trusts the next authority before a replica shows a certificate of it. The next authority's
// certificate is added to what the replicas show, which proves that they have read whom to trust now. If ok is false, the
// present ones cannot be used, and the next authority has to issue others.
func (a Authorities) Carried(
	generation int, present map[string]string, wanted []Wanted, now time.Time,
) (chains map[string]string, ok bool) {
	if !a.Present.Lost() || a.Next == nil || generation-a.Since != MoveTrustBoth {
		return nil, false
	}
	files := Held{Trusted: string(a.Trusted(generation)), Chains: maps.Clone(present)}
	for _, want := range wanted {
		if files.Problem(want, nil, now) != "" {
			return nil, false
		}
		chain := readable(files.Chains[want.File])
		if !contains(chain, a.Next.chain[0]) {
			files.Chains[want.File] = string(Encode(append(slices.Clip(chain), a.Next.chain[0])))
		}
	}
	return files.Chains, true
}

// carried tells whether a cluster only keeps a certificate until its authority is replaced: then the certificate of another
// authority follows it.
func (h Held) carried(file string) bool {
	chain, trusted := readable(h.Chains[file]), readable(h.Trusted)
	return len(chain) > 1 && len(issuers(chain[0], chain[len(chain)-1:])) == 0 && contains(trusted, chain[len(chain)-1])
}
