package certificates

import (
	"crypto/rand"
	"slices"
	"testing"
	"time"
)

// Each cluster has one vote, and its replicas take precedence over its state ConfigMap.
func TestWitnesses(t *testing.T) {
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
	shows := func(by *CA) string {
		pair, err := by.Issue(Wanted{File: "node", User: "node"}, time.Now(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return string(pair.Certificate)
	}
	replica := func(cluster, trusted, shown string) Witness {
		return Witness{Cluster: cluster, Replica: "bank-0", Trusted: trusted, Shown: shown, Silent: "refused"}
	}
	record := func(cluster, trusted string) Witness { return Witness{Cluster: cluster, Trusted: trusted} }
	for name, test := range map[string]struct {
		witnesses []Witness
		trusted   []string
	}{
		"nobody":                         {},
		"all replicas agree":             {[]Witness{replica("a", a, ""), replica("b", a, ""), replica("c", a, "")}, []string{a}},
		"in the middle of a replacement": {[]Witness{replica("a", n+a, ""), replica("b", a, ""), replica("c", a, "")}, []string{a}},
		"a majority has switched":        {[]Witness{replica("a", n+a, ""), replica("b", n+a, ""), replica("c", a, "")}, []string{a, n}},
		"replicas count before records": {
			[]Witness{replica("a", a, ""), record("a", o), replica("b", a, ""), record("b", o)}, []string{a},
		},
		"records, if no replica reports": {
			[]Witness{replica("a", "", ""), record("a", a), replica("b", "", ""), record("b", a)}, []string{a},
		},
		"one cluster alone": {[]Witness{replica("a", a, ""), replica("b", "", ""), replica("c", "", "")}, nil},
		"many replicas of one cluster": {
			[]Witness{replica("a", a, ""), replica("a", a, ""), replica("a", a, ""), replica("b", "", "")}, nil,
		},
		"one against one": {[]Witness{replica("a", a, ""), replica("b", o, "")}, nil},
		"records alone":   {[]Witness{record("a", a), record("b", a), record("c", o)}, []string{a}},
		"certificates of a known issuer": {
			[]Witness{replica("a", "", shows(own)), record("a", n+a), replica("b", "", shows(own)), record("b", "")}, []string{a},
		},
		"certificates of an unknown one": {
			[]Witness{replica("a", "", shows(other)), record("a", a), replica("b", "", shows(other)), record("b", a)}, nil,
		},
		"files that a replica has not read": {
			[]Witness{replica("a", o, shows(own)), record("a", a), replica("b", o, shows(own)), record("b", a)}, []string{a},
		},
		"a damaged text": {[]Witness{replica("a", "-----BEGIN", ""), replica("b", a, "")}, nil},
	} {
		got := Agreed(test.witnesses)
		for authority, ca := range map[string]string{"the own": a, "the next": n, "another": o} {
			if got.Includes(ca) != slices.Contains(test.trusted, ca) {
				t.Errorf("%s: %s authority is trusted: %t (%q)", name, authority, got.Includes(ca), got.Told)
			}
		}
	}
}

func TestLostKey(t *testing.T) {
	t.Parallel()
	now := time.Now()
	own, err := NewCA("bank", now, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	former, err := Former(string(own.Certificate()))
	if err != nil {
		t.Fatal(err)
	}
	for _, last := range []int{0, 1, 2, 3} {
		generation := AfterLoss(last)
		if generation <= last || Move(generation) != MoveTrustBoth || TrustChanges(generation) <= TrustChanges(last) {
			t.Errorf("after generation %d comes %d", last, generation)
		}
		found, err := Authorities{Since: generation - 1, Present: former}.At(generation, func() (*CA, error) {
			return NewCA("bank", now, rand.Reader)
		})
		if err != nil {
			t.Fatal(err)
		}
		content, err := found.Secret()
		if err != nil {
			t.Fatal(err)
		}
		again, err := ReadAuthorities(content)
		if err != nil || !again.Same(found) || !again.Present.Lost() || again.Next.Lost() {
			t.Errorf("it is read as %+v (%v)", again, err)
		}
		for _, asked := range []int{0, generation, generation + 1} {
			if again.Issuer(again.From(asked), now).Lost() {
				t.Errorf("generation %d is signed by a CA without a key", asked)
			}
		}
	}
	if _, err := Former(""); err == nil {
		t.Error("an unreferenced CA is trusted")
	}
}
