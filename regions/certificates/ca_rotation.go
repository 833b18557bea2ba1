package certificates

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/regions"
)

// A CA rotation has three phases. Each completes in all clusters before the next starts, and increments the generation:
//
// 1. Replicas trust both the current and the next CA. Clients can now get certificates from the next CA.
// 2. Replicas get certificates from the next CA.
// 3. Only the next CA is trusted, and it becomes the current CA.
const (
	PhaseTrustBoth     = 1
	PhaseReissue       = 2
	rotationPhaseCount = 3
)

// RotationPhase returns a generation's rotation phase, or 0 if no rotation is in progress.
func RotationPhase(generation int) int { return generation % rotationPhaseCount }

// TrustChangeCount returns how often the trust bundle has changed up to a generation.
func TrustChangeCount(generation int) int {
	return generation/rotationPhaseCount*2 + min(RotationPhase(generation), 1)
}

// GenerationRange returns the lowest and highest generation among the clusters with certificates issued by quorate.
func GenerationRange(states []regions.ClusterState) (lowest, highest int) {
	first := true
	for _, s := range states {
		if s.Certificates == nil || len(s.Certificates.Chains) == 0 || s.Certificates.OfOthers {
			continue
		}
		generation := s.Certificates.Generation
		if first || generation < lowest {
			lowest = generation
		}
		highest, first = max(highest, generation), false
	}
	return lowest, highest
}

// CAs holds a deployment's CA and, during a rotation, the next CA. The zero value has neither.
type CAs struct {
	Since   int // the generation in which Present became the CA
	Present *CA
	Next    *CA
}

// IssuingGeneration returns the requested generation, or the earliest one that can issue certificates if that is later, for example after
// the clusters' recorded state was lost. If the current key is lost, the next CA must already be trusted.
func (a CAs) IssuingGeneration(generation int) int {
	if a.Present.IsKeyLost() {
		return max(generation, a.Since+PhaseTrustBoth)
	}
	return max(generation, a.Since)
}

// AtGeneration returns the CAs of a generation. It calls createCA when the next CA is first needed.
func (a CAs) AtGeneration(generation int, createCA func() (*CA, error)) (CAs, error) {
	if generation >= a.Since+rotationPhaseCount && a.Next != nil {
		a = CAs{Since: a.Since + rotationPhaseCount, Present: a.Next}
	}
	var err error
	switch ahead := generation - a.Since; {
	case ahead == PhaseTrustBoth && a.Next == nil:
		a.Next, err = createCA()
	case ahead >= rotationPhaseCount || ahead == PhaseReissue && a.Next == nil:
		err = fmt.Errorf("the stored CA is not the CA that issued the replicas' certificates. The certificates are from CA generation "+
			"%d, and the stored CA is generation %d", generation, a.Since)
	}
	return a, err
}

// Issuer returns the CA that signs replica certificates in a generation. The next CA takes over early if the current one has expired or
// its key is lost.
func (a CAs) Issuer(generation int, now time.Time) *CA {
	if generation-a.Since == PhaseReissue || a.Next != nil && generation > a.Since && !a.Present.canSign(now) {
		return a.Next
	}
	return a.Present
}

// TrustBundle returns the CAs that replicas trust in a generation, as PEM.
func (a CAs) TrustBundle(generation int) []byte {
	if generation == a.Since {
		return a.Present.Certificate()
	}
	return append(a.Next.Certificate(), a.Present.Certificate()...)
}

// ForClients returns the CA that signs client certificates and the clients' trust bundle, given the lowest generation of all clusters.
func (a CAs) ForClients(lowest int) (issuer *CA, trusted []byte) {
	if a.Next == nil {
		return a.Present, Encode(a.Present.chain)
	}
	issuer = a.Present
	if lowest > a.Since || a.Present.IsKeyLost() {
		issuer = a.Next
	}
	return issuer, Encode(slices.Concat(a.Next.chain, a.Present.chain))
}

// NewestCAs returns the most advanced copy, ignoring empty ones. The others must be equal to it or one step behind; otherwise ok
// is false, and one and other index two unrelated copies.
func NewestCAs(copies []CAs) (newest CAs, one, other int, ok bool) {
	for i, c := range copies {
		if c.Present != nil && (newest.Present == nil || c.Since > newest.Since || c.Since == newest.Since && newest.Next == nil) {
			newest, one = c, i
		}
	}
	for i, c := range copies {
		if c.Present != nil && !newest.isSuccessorOf(c) {
			return newest, one, i, false
		}
	}
	return newest, 0, 0, true
}

// Equal reports whether two copies have the same generation and CAs.
func (a CAs) Equal(other CAs) bool {
	return a.Since == other.Since && a.Present.Equal(other.Present) && (a.Next == nil && other.Next == nil || a.Next.Equal(other.Next))
}

// isSuccessorOf reports whether a equals before or follows from it in a rotation.
func (a CAs) isSuccessorOf(before CAs) bool {
	if a.Since == before.Since {
		return a.Present.Equal(before.Present) && (before.Next == nil || before.Next.Equal(a.Next))
	}
	return before.Next != nil && before.Next.Equal(a.Present)
}

// IsExpired reports whether the CA certificate has expired.
func (a *CA) IsExpired(now time.Time) bool { return now.After(a.chain[0].NotAfter) }

// Equal reports whether both CAs are non-nil and have the same certificate chain.
func (a *CA) Equal(other *CA) bool {
	return a != nil && other != nil && bytes.Equal(Encode(a.chain), Encode(other.chain))
}

// Keys of the CA Secret. The current CA uses those of a kubernetes.io/tls Secret.
const (
	currentCAKeyPrefix, nextCAKeyPrefix = "tls", "next"
	generationSecretKey                 = "generation"
)

// SecretData returns the data of the CA Secret, including private keys.
func (a CAs) SecretData() (map[string][]byte, error) {
	out := map[string][]byte{}
	for file, ca := range map[string]*CA{currentCAKeyPrefix: a.Present, nextCAKeyPrefix: a.Next} {
		if ca == nil {
			continue
		}
		pair, err := ca.Pair()
		if err != nil {
			return nil, err
		}
		out[file+".crt"], out[file+".key"] = pair.Certificate, pair.Key()
	}
	if a.Since > 0 {
		out[generationSecretKey] = []byte(strconv.Itoa(a.Since))
	}
	return out, nil
}

// ReadCAs parses the output of SecretData, or a Secret from `kubectl create secret tls`. Empty data means no CA.
func ReadCAs(secret map[string][]byte) (CAs, error) {
	var a CAs
	if len(secret) == 0 {
		return a, nil
	}
	var err error
	if text := string(secret[generationSecretKey]); text != "" {
		if a.Since, err = strconv.Atoi(text); err != nil {
			return a, errors.New(generationSecretKey + " is not a number")
		}
	}
	if len(secret[currentCAKeyPrefix+".key"]) == 0 && len(secret[nextCAKeyPrefix+".key"]) > 0 {
		a.Present, err = NewKeylessCA(string(secret[currentCAKeyPrefix+".crt"]))
	} else {
		a.Present, err = ReadCA(secret[currentCAKeyPrefix+".crt"], secret[currentCAKeyPrefix+".key"])
	}
	if err != nil {
		return a, fmt.Errorf("%s.crt and %s.key: %w", currentCAKeyPrefix, currentCAKeyPrefix, err)
	}
	if len(secret[nextCAKeyPrefix+".crt"]) == 0 {
		return a, nil
	}
	if a.Next, err = ReadCA(secret[nextCAKeyPrefix+".crt"], secret[nextCAKeyPrefix+".key"]); err != nil {
		return a, fmt.Errorf("%s.crt and %s.key: %w", nextCAKeyPrefix, nextCAKeyPrefix, err)
	}
	return a, nil
}
