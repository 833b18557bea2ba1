package dns_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"testing"

	"github.com/hashicorp/go-multierror"
	"gotest.tools/v3/golden"
	"pgregory.net/rapid"

	"quorate.dev/quorate/dns"
)

func recordSet(name string, t dns.Type, ttl int, values ...string) dns.RecordSet {
	return dns.RecordSet{Name: name, Type: t, TTL: ttl, Values: values}
}

func TestDiff(t *testing.T) {
	actual := []dns.RecordSet{
		recordSet("SAME.example.com.", "a", 10, "10.0.0.2", "10.0.0.1"),
		recordSet("moved.example.com.", dns.TypeA, 10, "10.0.0.3"),
		recordSet("slower.example.com.", dns.TypeA, 60, "10.0.0.4"),
		recordSet("gone.example.com.", dns.TypeA, 10, "10.0.0.5"),
		recordSet("family.example.com.", dns.TypeAAAA, 10, "fd00::1"),
	}
	desired := []dns.RecordSet{
		recordSet("same.example.com", dns.TypeA, 10, "10.0.0.1", "10.0.0.2"),
		recordSet("moved.example.com.", dns.TypeA, 10, "10.0.0.9"),
		recordSet("slower.example.com.", dns.TypeA, 10, "10.0.0.4"),
		{Name: "New.example.com.", Type: dns.TypeA, TTL: 10, Values: []string{"10.0.0.7"}, Cluster: "use1"},
		recordSet("family.example.com.", dns.TypeA, 10, "10.0.0.8"),
		recordSet("empty.example.com.", dns.TypeA, 10),
	}
	got, err := json.Marshal(dns.Diff(desired, actual))
	if err != nil {
		t.Fatal(err)
	}
	want := `[{"action":"create","name":"family.example.com.","type":"A","after":["10.0.0.8"],"ttl":10},` +
		`{"action":"delete","name":"family.example.com.","type":"AAAA","before":["fd00::1"]},` +
		`{"action":"delete","name":"gone.example.com.","type":"A","before":["10.0.0.5"]},` +
		`{"action":"update","name":"moved.example.com.","type":"A","before":["10.0.0.3"],"after":["10.0.0.9"],"ttl":10},` +
		`{"action":"create","name":"new.example.com.","type":"A","after":["10.0.0.7"],"ttl":10,"cluster":"use1"},` +
		`{"action":"update","name":"slower.example.com.","type":"A","before":["10.0.0.4"],"after":["10.0.0.4"],"ttl":10}]`
	if string(got) != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestApplyReportsAllConflicts(t *testing.T) {
	zone := []dns.RecordSet{recordSet("a.example.com.", dns.TypeA, 10, "10.0.0.1")}
	changes := []dns.Change{
		{Action: dns.Create, Name: "a.example.com.", Type: dns.TypeA, After: []string{"10.0.0.2"}, TTL: 10},
		{Action: dns.Update, Name: "b.example.com.", Type: dns.TypeA, Before: []string{"10.0.0.3"}, After: []string{"10.0.0.4"}, TTL: 10},
		{Action: dns.Create, Name: "c.example.com.", Type: dns.TypeA, After: []string{"10.0.0.5"}, TTL: 10},
	}
	_, err := dns.Apply(zone, changes)
	all, ok := errors.AsType[*multierror.Error](err)
	if !ok {
		t.Fatalf("error is %v, want every conflict", err)
	}
	want := []error{&dns.ConflictError{Change: changes[0], Found: []string{"10.0.0.1"}}, &dns.ConflictError{Change: changes[1]}}
	if !reflect.DeepEqual(all.Errors, want) {
		t.Errorf("conflicts are %v, want %v", all.Errors, want)
	}
	golden.Assert(t, all.Errors[0].Error()+"\n"+all.Errors[1].Error()+"\n", "errors-conflict.golden")
}

func TestChangeSetsGroupsByName(t *testing.T) {
	got := dns.ChangeSets([]dns.Change{{Name: "b.", Type: "A"}, {Name: "a.", Type: "AAAA"}, {Name: "A", Type: "A"}})
	want := []dns.ChangeSet{
		{Name: "a.", Changes: []dns.Change{{Name: "a.", Type: "A"}, {Name: "a.", Type: "AAAA"}}},
		{Name: "b.", Changes: []dns.Change{{Name: "b.", Type: "A"}}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// genRecordSets draws from few names and values, so that overlaps are common.
func genRecordSets(t *rapid.T, label string) []dns.RecordSet {
	names := []string{"bank-0.use1.", "bank-1.use1.", "Bank-0.euw1.", "use1.", "euw1.", "us-east1.", "europe-west1.", "join-0.", "www."}
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) dns.RecordSet {
		family := rapid.SampledFrom([]dns.Type{dns.TypeA, dns.TypeAAAA}).Draw(t, "type")
		format := "10.0.0.%d"
		if family == dns.TypeAAAA {
			format = "fd00::%d"
		}
		var values []string
		for _, n := range rapid.SliceOfN(rapid.IntRange(1, 9), 0, 4).Draw(t, "values") {
			values = append(values, fmt.Sprintf(format, n))
		}
		name := rapid.SampledFrom(names).Draw(t, "name") + "bank.db.example.com."
		return recordSet(name, family, rapid.SampledFrom([]int{5, 10}).Draw(t, "ttl"), values...)
	}), 0, 16).Draw(t, label)
}

// A second diff after applying the changes is empty, and the input order does not matter.
func TestDiffConverges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		desired, actual := genRecordSets(t, "desired"), genRecordSets(t, "actual")
		changes := dns.Diff(desired, actual)
		after, err := dns.Apply(actual, changes)
		if err != nil {
			t.Fatal(err)
		}
		if again := dns.Diff(desired, after); len(again) > 0 {
			t.Fatalf("a second diff is not empty: %v", again)
		}
		shuffled := rapid.Permutation(actual).Draw(t, "shuffled")
		if again := dns.Diff(desired, shuffled); !reflect.DeepEqual(again, changes) {
			t.Fatalf("another order gives %v, was %v", again, changes)
		}
	})
}
