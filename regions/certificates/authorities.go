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

// An authority is replaced in three moves. Each is made in all clusters before the next one begins, and each adds one to the
// generation:
//
//  1. All who trust the present authority trust the next one too. Now clients can be given certificates of the next one.
//  2. The replicas get certificates of the next one.
//  3. Only the next one is trusted. From now on it is the present one.
const (
	MoveTrustBoth = 1
	MoveIssue     = 2
	moves         = 3
)

// Move returns the last move that a generation has seen; 0: no authority is being replaced.
func Move(generation int) int { return generation % moves }

// TrustChanges returns how often the authorities that the replicas trust have changed up to a generation.
func TrustChanges(generation int) int { return generation/moves*2 + min(Move(generation), 1) }

// Generations returns the lowest and the highest generation of the clusters that have certificates. Certificates that
// others issued before do not count.
func Generations(states []regions.ClusterState) (lowest, highest int) {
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

// Authorities are a deployment's certificate authority and, while it is being replaced, the next one. The zero value has none.
type Authorities struct {
	Since   int // the generation since which Present is the authority
	Present *CA
	Next    *CA
}

// From returns the generation in which certificates are issued when this one is asked for. It may be too early, for
// instance after everything that clusters say about their certificates was lost. An authority whose key is lost issues
// none, so the next one has to be trusted by then.
func (a Authorities) From(generation int) int {
	if a.Present.Lost() {
		return max(generation, a.Since+MoveTrustBoth)
	}
	return max(generation, a.Since)
}

// At returns the authorities of a generation. make makes the next one when it is first needed.
func (a Authorities) At(generation int, make func() (*CA, error)) (Authorities, error) {
	if generation >= a.Since+moves && a.Next != nil {
		a = Authorities{Since: a.Since + moves, Present: a.Next}
	}
	var err error
	switch ahead := generation - a.Since; {
	case ahead == MoveTrustBoth && a.Next == nil:
		a.Next, err = make()
	case ahead >= moves || ahead == MoveIssue && a.Next == nil:
		err = fmt.Errorf("the stored CA is not the CA that issued the replicas' certificates. The certificates are from CA generation "+
			"%d, and the stored CA is generation %d", generation, a.Since)
	}
	return a, err
}

// Issuer returns the authority that signs the replicas' certificates of a generation: already the next one, if the present
// one has ended or its key is lost.
func (a Authorities) Issuer(generation int, now time.Time) *CA {
	if generation-a.Since == MoveIssue || a.Next != nil && generation > a.Since && !a.Present.signs(now) {
		return a.Next
	}
	return a.Present
}

// Trusted returns the authorities that the replicas of a generation trust, as PEM.
func (a Authorities) Trusted(generation int) []byte {
	if generation == a.Since {
		return a.Present.Certificate()
	}
	return append(a.Next.Certificate(), a.Present.Certificate()...)
}

// ForClients returns who signs a client's certificate while this is the lowest generation of all clusters, and the
// authorities by which the client recognises the replicas.
func (a Authorities) ForClients(lowest int) (issuer *CA, trusted []byte) {
	if a.Next == nil {
		return a.Present, Encode(a.Present.chain)
	}
	issuer = a.Present
	if lowest > a.Since || a.Present.Lost() {
		issuer = a.Next
	}
	return issuer, Encode(slices.Concat(a.Next.chain, a.Present.chain))
}

// Newest returns the furthest state that any of the copies has reached; the others have the same authorities, a step
// behind. If ok is false, two copies have nothing to do with each other: they are at one and other. Copies without an
// authority do not count.
func Newest(copies []Authorities) (newest Authorities, one, other int, ok bool) {
	for i, c := range copies {
		if c.Present != nil && (newest.Present == nil || c.Since > newest.Since || c.Since == newest.Since && newest.Next == nil) {
			newest, one = c, i
		}
	}
	for i, c := range copies {
		if c.Present != nil && !newest.continues(c) {
			return newest, one, i, false
		}
	}
	return newest, 0, 0, true
}

// Same tells whether two copies are the same in every part.
func (a Authorities) Same(other Authorities) bool {
	return a.Since == other.Since && a.Present.Equal(other.Present) && (a.Next == nil && other.Next == nil || a.Next.Equal(other.Next))
}

// continues tells whether an earlier copy can have become this one.
func (a Authorities) continues(before Authorities) bool {
	if a.Since == before.Since {
		return a.Present.Equal(before.Present) && (before.Next == nil || before.Next.Equal(a.Next))
	}
	return before.Next != nil && before.Next.Equal(a.Present)
}

// Ended tells whether an authority may no longer sign, since its certificate has ended.
func (a *CA) Ended(now time.Time) bool { return now.After(a.chain[0].NotAfter) }

// Equal tells whether two are the same authority, with the same key.
func (a *CA) Equal(other *CA) bool {
	return a != nil && other != nil && bytes.Equal(Encode(a.chain), Encode(other.chain))
}

// The keys of the Secret that keeps authorities. The first two are those of any Secret of type kubernetes.io/tls.
const (
	presentFile, nextFile = "tls", "next"
	sinceKey              = "generation"
)

// Secret returns the content of the Secret that keeps the authorities, keys included.
func (a Authorities) Secret() (map[string][]byte, error) {
	out := map[string][]byte{}
	for file, ca := range map[string]*CA{presentFile: a.Present, nextFile: a.Next} {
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
		out[sinceKey] = []byte(strconv.Itoa(a.Since))
	}
	return out, nil
}

// ReadAuthorities reads what Secret returned, or what people made with `kubectl create secret tls`. No content means no authority.
func ReadAuthorities(secret map[string][]byte) (Authorities, error) {
	var a Authorities
	if len(secret) == 0 {
		return a, nil
	}
	var err error
	if text := string(secret[sinceKey]); text != "" {
		if a.Since, err = strconv.Atoi(text); err != nil {
			return a, errors.New(sinceKey + " is not a number")
		}
	}
	if len(secret[presentFile+".key"]) == 0 && len(secret[nextFile+".key"]) > 0 {
		a.Present, err = Former(string(secret[presentFile+".crt"]))
	} else {
		a.Present, err = ReadCA(secret[presentFile+".crt"], secret[presentFile+".key"])
	}
	if err != nil {
		return a, fmt.Errorf("%s.crt and %s.key: %w", presentFile, presentFile, err)
	}
	if len(secret[nextFile+".crt"]) == 0 {
		return a, nil
	}
	if a.Next, err = ReadCA(secret[nextFile+".crt"], secret[nextFile+".key"]); err != nil {
		return a, fmt.Errorf("%s.crt and %s.key: %w", nextFile, nextFile, err)
	}
	return a, nil
}
