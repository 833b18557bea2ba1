package kube

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utilexec "k8s.io/client-go/util/exec"
	"pgregory.net/rapid"

	"quorate.dev/quorate/regions"
)

func TestMaskedSecretsHideValuesButStayComparable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m, err := newSecretMasker(strings.NewReader(strings.Repeat(rapid.StringMatching(`[a-z]{4}`).Draw(t, "seed"), 8)))
		if err != nil {
			t.Fatal(err)
		}
		value := rapid.StringMatching(`[A-Z]{8,20}`).Draw(t, "value")
		secret := func(field string, v string) *unstructured.Unstructured {
			o := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Secret", field: map[string]any{"k": v}}}
			o.SetAnnotations(map[string]string{corev1.LastAppliedConfigAnnotation: value})
			return o
		}
		written, plain := m.maskSecretValues(secret("stringData", value)), secret("data", "eA==")
		if text := fmt.Sprint(written); strings.Contains(text, value) || !strings.Contains(text, "sha256:") {
			t.Fatal(text)
		}
		if reflect.DeepEqual(written, m.maskSecretValues(plain)) {
			t.Fatal("other values compare equal")
		}
		if plain.Object["data"].(map[string]any)["k"] != "eA==" {
			t.Fatal("the object itself was masked")
		}
	})
}

func TestParseExitStatus(t *testing.T) {
	cases := []struct {
		err    error
		code   int
		text   string
		exited bool
	}{
		{nil, 0, "", true},
		{fmt.Errorf("stream: %w", utilexec.CodeExitError{Err: errors.New("x"), Code: 3}), 3, "", true},
		{errors.New("command terminated with error"), -1, "command terminated with error", true},
		{
			errors.New("error executing command in container: cockroach: exit status 1"), -1,
			"error executing command in container: cockroach: exit status 1", true,
		},
		{errors.New("error executing command in container: no such container"), 0, "", false},
		{context.DeadlineExceeded, 0, "", false},
	}
	for _, tc := range cases {
		if code, text, exited := parseExitStatus(tc.err); code != tc.code || text != tc.text || exited != tc.exited {
			t.Errorf("%v: %d, %q, %v", tc.err, code, text, exited)
		}
	}
}

func TestExecOutputIsTruncated(t *testing.T) {
	var out limitedBuffer
	n, err := io.Copy(&out, io.LimitReader(infiniteReader{}, 3*maxExecOutputBytes))
	if err != nil || n != 3*maxExecOutputBytes || len(out.String()) != maxExecOutputBytes || !out.truncated {
		t.Errorf("%d taken, %d kept, truncated %v, %v", n, len(out.String()), out.truncated, err)
	}
}

type infiniteReader struct{}

func (infiniteReader) Read(p []byte) (int, error) { return len(p), nil }

func TestStateEncodingRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringMatching(`[a-z]{1,8}`)
		record := regions.StateConfigMap{Exists: true, Clusters: rapid.MapOf(name, name).Draw(t, "clusters")}
		for range rapid.IntRange(0, 6).Draw(t, "objects") {
			record.Inventory = append(record.Inventory, regions.ObjectRef{
				APIVersion: "v1", Kind: name.Draw(t, "kind"), Name: name.Draw(t, "name"),
			})
		}
		record.Database = regions.DatabaseRecord{
			IntentRun: name.Draw(t, "run"), Slots: []regions.ReplicaID{{Cluster: "c", Pool: "db", Ordinal: 2}},
		}
		data, err := encodeState(record, map[string]string{"theirs": "kept"})
		if err != nil || data["theirs"] != "kept" {
			t.Fatal(data, err)
		}
		stored := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{ResourceVersion: "1"}, Data: data}
		got, err := stateStore{&connection{name: "c"}}.decodeState(stored)
		if err != nil {
			t.Fatal(err)
		}
		again, err := encodeState(got, data)
		if err != nil || !reflect.DeepEqual(again, data) || !reflect.DeepEqual(got.Clusters, record.Clusters) ||
			!reflect.DeepEqual(got.Database, record.Database) {
			t.Fatalf("%+v\n%+v\n%v", record, got, err)
		}
	})
}

// A corrupt critical key is an error, and any other corrupt key is treated as empty.
func TestCorruptStateKeys(t *testing.T) {
	t.Parallel()
	decodeCorrupt := func(key string) (regions.StateConfigMap, error) {
		stored := &corev1.ConfigMap{
			ObjectMeta: metav1.ObjectMeta{Name: "quorate-bank", Namespace: "n"},
			Data:       map[string]string{key: `{"euw1": {"on": true}, "garbage`},
		}
		return stateStore{&connection{name: "use1"}}.decodeState(stored)
	}
	for _, key := range []string{"inventory.json", "database.json", "returning.json", "moves.json", "left-claims.json", "restore.json"} {
		_, err := decodeCorrupt(key)
		for _, want := range []string{"use1", "quorate-bank", key} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q is not in: %v", want, err)
			}
		}
	}
	for _, key := range []string{
		"clusters.json", "control.json", "evacuations.json", "epoch.json", "upgrade.json", "drills.json", "rebuilt.json", "trust.json",
		"restart.json", "changes.json", "drill-notes.json", "backups.json", "discarded-disks.json", "tombstones.json", "replica-ids.json",
		"non-voting.json", "leader-regions.json", "stale-config.json", "load-balancers.json",
	} {
		if record, err := decodeCorrupt(key); err != nil || len(record.Clusters)+len(record.Evacuations) > 0 {
			t.Errorf("%s: %+v, %v", key, record, err)
		}
	}
}

// A missing or implausibly long duration is replaced with the requested one.
func TestEffectiveLeaseDuration(t *testing.T) {
	t.Parallel()
	request := LeaseRequest{Duration: 30 * time.Second}
	for seconds, want := range map[int]time.Duration{
		0: request.Duration, 15: 15 * time.Second, 90: 90 * time.Second, math.MaxInt32: request.Duration,
	} {
		if got := effectiveLeaseDuration(regions.LeaseState{DurationSeconds: seconds}, request); got != want {
			t.Errorf("a Lease that says %d s lasts %s, want %s", seconds, got, want)
		}
	}
}

func TestLeaseClockCountsFromFirstObservation(t *testing.T) {
	var clock leaseClock
	start := time.Unix(5000, 0)
	lease := regions.LeaseState{Holder: "a", RenewTime: time.Unix(1, 0), Transitions: 1} // the holder's clock is far behind
	if since := clock.unchangedSince("n/l", lease, start); !since.Equal(start) {
		t.Errorf("first seen at %s", since)
	}
	if since := clock.unchangedSince("n/l", lease, start.Add(time.Minute)); !since.Equal(start) {
		t.Errorf("unchanged since %s, want %s", since, start)
	}
	lease.RenewTime = time.Unix(2, 0)
	later := start.Add(2 * time.Minute)
	if since := clock.unchangedSince("n/l", lease, later); !since.Equal(later) {
		t.Errorf("a renewal counts from when it was seen, not from %s", since)
	}
	if since := clock.unchangedSince("n/other", lease, start); !since.Equal(start) {
		t.Error("two Leases share an observation")
	}
}
