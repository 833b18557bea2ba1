package certificates

import (
	"errors"
	"maps"
	"slices"
	"time"
)

// Former returns a CA whose key is permanently lost, from the replicas' PEM trust bundle. It cannot sign, and stays trusted until all
// certificates are reissued by the next CA.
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

// AfterLoss returns the first generation after last in which replicas trust both the lost CAs and the next one.
func AfterLoss(last int) int { return (last+moves-1)/moves*moves + MoveTrustBoth }

// Lost reports whether the CA has no private key.
func (a *CA) Lost() bool { return a != nil && a.key == nil }

func (a *CA) signs(now time.Time) bool { return !a.Lost() && !a.Ended(now) }

// Carried returns a cluster's current certificates for the first phase of replacing a CA whose key is lost, so that all replicas trust
// the next CA before any presents a certificate from it. The next CA is appended to each chain; serving it proves that a replica has
// loaded the new trust bundle. If ok is false, the next CA must issue new certificates.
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

// carried reports whether a chain ends with an unrelated trusted CA, as CarryOverChains leaves it.
func (h Held) carried(file string) bool {
	chain, trusted := readable(h.Chains[file]), readable(h.Trusted)
	return len(chain) > 1 && len(issuers(chain[0], chain[len(chain)-1:])) == 0 && contains(trusted, chain[len(chain)-1])
}
