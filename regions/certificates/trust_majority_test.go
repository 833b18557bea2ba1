package certificates

import (
	"crypto/rand"
	"slices"
	"testing"
	"time"
)

// Each cluster has one vote, and its replicas take precedence over its state ConfigMap.
func TestComputeMajorityTrust(t *testing.T) {
	t.Parallel()
	authority := func() *CA {
		ca, err := NewCA("bank", time.Now(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return ca
	}
	own, next, other := authority(), authority(), authority()
	a, n, o := string(own.Certificate()), string(next.Certificate()), string(other.Certificate())
	servedBy := func(by *CA) string {
		pair, err := by.Issue(Requirement{File: "node", User: "node"}, time.Now(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return string(pair.Certificate)
	}
	replica := func(cluster, trusted, shown string) TrustReport {
		return TrustReport{Cluster: cluster, Replica: "bank-0", Trusted: trusted, Served: shown, Problem: "refused"}
	}
	record := func(cluster, trusted string) TrustReport { return TrustReport{Cluster: cluster, Trusted: trusted} }
	for name, test := range map[string]struct {
		reports []TrustReport
		trusted []string
	}{
		"nobody":                         {},
		"all replicas agree":             {[]TrustReport{replica("a", a, ""), replica("b", a, ""), replica("c", a, "")}, []string{a}},
		"in the middle of a replacement": {[]TrustReport{replica("a", n+a, ""), replica("b", a, ""), replica("c", a, "")}, []string{a}},
		"a majority has switched": {[]TrustReport{replica("a", n+a, ""), replica("b", n+a, ""), replica("c", a, "")}, []string{
			a,
			n,
		}},
		"replicas count before records": {
			[]TrustReport{replica("a", a, ""), record("a", o), replica("b", a, ""), record("b", o)}, []string{a},
		},
		"records, if no replica reports": {
			[]TrustReport{replica("a", "", ""), record("a", a), replica("b", "", ""), record("b", a)}, []string{a},
		},
		"one cluster alone": {[]TrustReport{replica("a", a, ""), replica("b", "", ""), replica("c", "", "")}, nil},
		"many replicas of one cluster": {
			[]TrustReport{replica("a", a, ""), replica("a", a, ""), replica("a", a, ""), replica("b", "", "")}, nil,
		},
		"one against one": {[]TrustReport{replica("a", a, ""), replica("b", o, "")}, nil},
		"records alone":   {[]TrustReport{record("a", a), record("b", a), record("c", o)}, []string{a}},
		"certificates of a known issuer": {
			[]TrustReport{replica("a", "", servedBy(own)), record("a", n+a), replica("b", "", servedBy(own)), record("b", "")}, []string{a},
		},
		"certificates of an unknown one": {
			[]TrustReport{replica("a", "", servedBy(other)), record("a", a), replica("b", "", servedBy(other)), record("b", a)}, nil,
		},
		"files that a replica has not read": {
			[]TrustReport{replica("a", o, servedBy(own)), record("a", a), replica("b", o, servedBy(own)), record("b", a)}, []string{a},
		},
		"a damaged text": {[]TrustReport{replica("a", "-----BEGIN", ""), replica("b", a, "")}, nil},
	} {
		got := ComputeMajorityTrust(test.reports)
		for authority, ca := range map[string]string{"the own": a, "the next": n, "another": o} {
			if got.IncludesAny(ca) != slices.Contains(test.trusted, ca) {
				t.Errorf("%s: %s authority is trusted: %t (%q)", name, authority, got.IncludesAny(ca), got.Reports)
			}
		}
	}
}

func TestKeylessCAIsKeptButNeverSigns(t *testing.T) {
	t.Parallel()
	now := time.Now()
	own, err := NewCA("bank", now, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	previous, err := NewKeylessCA(string(own.Certificate()))
	if err != nil {
		t.Fatal(err)
	}
	for _, last := range []int{0, 1, 2, 3} {
		generation := GenerationAfterKeyLoss(last)
		if generation <= last || RotationPhase(generation) != PhaseTrustBoth || TrustChangeCount(generation) <= TrustChangeCount(last) {
			t.Errorf("after generation %d comes %d", last, generation)
		}
		found, err := CAs{Since: generation - 1, Present: previous}.AtGeneration(generation, func() (*CA, error) {
			return NewCA("bank", now, rand.Reader)
		})
		if err != nil {
			t.Fatal(err)
		}
		content, err := found.SecretData()
		if err != nil {
			t.Fatal(err)
		}
		again, err := ReadCAs(content)
		if err != nil || !again.Equal(found) || !again.Present.IsKeyLost() || again.Next.IsKeyLost() {
			t.Errorf("it is read as %+v (%v)", again, err)
		}
		for _, requested := range []int{0, generation, generation + 1} {
			if again.Issuer(again.IssuingGeneration(requested), now).IsKeyLost() {
				t.Errorf("generation %d is signed by a CA without a key", requested)
			}
		}
	}
	if _, err := NewKeylessCA(""); err == nil {
		t.Error("an unreferenced CA is trusted")
	}
}
