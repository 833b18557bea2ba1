package accounts

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func TestVerifiers(t *testing.T) {
	t.Parallel()
	salt, _ := base64.StdEncoding.DecodeString("W22ZaJ0SNY7soEsUEjb6gQ==") // the inputs of RFC 7677's example
	assert.Equal(t, verifierOf("pencil", salt, 4096), "SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$"+
		"WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=")
	own := newVerifier("I\u00adX", "random")
	assert.Assert(t, Accepts(own, "\u2168") && !Accepts(own, "ix") && isSetByQuorate(own) && !isSetByQuorate(verifierOf("a", salt, 1)))
	for _, other := range []string{"", "md5abc", "SCRAM-SHA-256$99999999999:cw==$a:b", "SCRAM-SHA-256$0:cw==$a:b"} {
		assert.Check(t, !Accepts(other, "pencil"), other)
	}
}

// store fails its write number failsAt, after performing it if isAmbiguous is set.
type store struct {
	secrets     copies
	verifiers   map[string]string
	requests    []Request
	failsAt     int
	isAmbiguous bool
}

func (s *store) ReadNamedSecret(_ context.Context, cluster, _ string) (map[string]string, error) {
	return maps.Clone(s.secrets[cluster]), nil
}

func (s *store) CompareAccounts(context.Context, Request) (Report, error) {
	return Report{Verifiers: maps.Clone(s.verifiers)}, nil
}

func (s *store) write(perform func()) error {
	if s.failsAt--; s.failsAt != 0 || s.isAmbiguous {
		perform()
	}
	return map[bool]error{true: errors.New("killed")}[s.failsAt == 0]
}

func (s *store) WriteConnectionSecret(_ context.Context, cluster, _ string, data map[string]string) error {
	return s.write(func() { s.secrets[cluster] = data })
}

func (s *store) ApplyAccounts(_ context.Context, r Request) error {
	return s.write(func() { maps.Copy(s.verifiers, r.Verifiers); s.requests = append(s.requests, r) })
}

const oddRole = `o'd/d: "é"`

func reconcile(t *testing.T, s *store, rotate string, random func() string) (Summary, error) {
	t.Helper()
	topology, problems := load.Parse([]byte(`{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: bank}, spec: {
	  profile: postgres, image: "db:17", sidecars: {etcd: {image: "etcd:v3.6.16"}}, storage: {size: 1Gi, className: a},
	  resources: {requests: {cpu: "1", memory: 1Gi}, limits: {memory: 1Gi}}, dns: {zone: db.example.com},
	  roles: [{name: "o'd/d: \"é\"", connectionLimit: 0}], databases: [{name: "a b?", owner: "o'd/d: \"é\"", extensions: [citext]}],
	  regions: [{name: a, clusters: [{name: a, replicas: 1}]}, {name: b, clusters: [{name: b, replicas: 1}]},
	    {name: c, clusters: [{name: c, replicas: 1}]}]}}`), "topology.yaml")
	assert.Assert(t, topology != nil, problems)
	o, err := Observe(t.Context(), s, Deployment{Topology: topology, States: lists.Map([]string{"a", "b", "c"},
		func(name string) regions.ClusterState {
			return regions.ClusterState{Cluster: name, Certificates: &regions.CertificatesState{Trusted: "PEM"}}
		})})
	assert.NilError(t, err)
	d := o.Decide(Rotation{Role: rotate})
	return d.Summary, d.Apply(t.Context(), s, random)
}

func TestFormats(t *testing.T) {
	t.Parallel()
	const password = `p@ss/+ &=?#%{user}`
	s := &store{secrets: copies{}, verifiers: map[string]string{}}
	_, err := reconcile(t, s, "", func() string { return password })
	assert.NilError(t, err)
	request := s.requests[0]
	request.Verifiers[oddRole] = "VERIFIER"
	text, _ := json.Marshal(request)
	assert.Equal(t, string(text), `{"format_version":"1.0","apply":true,"databases":[{"name":"a b?","owner":"o'd/d: \"é\"",`+
		`"extensions":["citext"]}],"roles":[{"name":"o'd/d: \"é\"","connectionLimit":0}],"verifiers":{"o'd/d: \"é\"":"VERIFIER"},`+
		`"secret_databases":{"o'd/d: \"é\"":"a b?"}}`)
	data := s.secrets["b"]
	assert.DeepEqual(t, slices.Sorted(maps.Keys(data)), []string{"ca.crt", "dbname", "host", "jdbc-uri", "password", "port", "uri", "user"})
	uri, err := url.Parse(data["uri"])
	assert.NilError(t, err)
	jdbc, err := url.Parse(data["jdbc-uri"][len("jdbc:"):])
	assert.NilError(t, err)
	inURI, _ := uri.User.Password()
	assert.DeepEqual(t, []string{uri.User.Username(), inURI, uri.Path, jdbc.Query().Get("user"), jdbc.Query().Get("password")},
		[]string{oddRole, password, "/a b?", oddRole, password})
	assert.DeepEqual(t, []string{regions.ConnectionSecretName("bank", "shop"), regions.ConnectionSecretName("bank", "Shop_1")},
		[]string{"bank-role-shop", "bank-role-shop-1-f26b25d2"})
	for _, other := range []string{"", "{}", `{"changes": [], "problems": []}`} {
		_, err := ParseReport(other)
		assert.Check(t, err != nil, other)
	}
}

func TestPasswordsThatDriversCannotUse(t *testing.T) {
	t.Parallel()
	for _, usable := range []string{"a b", `'"\%41&`, "\u00e9\u0436\u4e2d"} {
		assert.Check(t, DescribeUnusablePassword(usable) == "", "%q", usable)
	}
	for _, unusable := range []string{
		"a\n", "a\r\n", "a\tb", "a\x00", "\xff", "\ufeffa", "a\u200b", "a\u1806", "\u1d2c", "a\u00a0", "e\u0301", "\u2168",
		"\U0001f511", "\u05d0a",
	} {
		assert.Check(t, DescribeUnusablePassword(unusable) != "", "%q", unusable)
	}
}

// observeRole has one cluster, in which the Secret "mine" has the password.
func observeRole(t *testing.T, spec, password string, report Report) *Observation {
	t.Helper()
	topology, problems := load.Parse([]byte(`{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: bank}, spec: {
	  profile: postgres, image: "db:17", sidecars: {etcd: {image: "etcd:v3.6.16"}}, storage: {size: 1Gi, className: a},
	  resources: {requests: {cpu: "1", memory: 1Gi}, limits: {memory: 1Gi}}, dns: {zone: db.example.com}, `+spec+`,
	  regions: [{name: a, clusters: [{name: a, replicas: 1}]}, {name: b, clusters: [{name: b, replicas: 1}]},
	    {name: c, clusters: [{name: c, replicas: 1}]}]}}`), "topology.yaml")
	assert.Assert(t, topology != nil, problems)
	mine := copies{"a": {KeyPassword: password}, "b": {KeyPassword: password}}
	return &Observation{Deployment: Deployment{Topology: topology}, secrets: map[string]copies{"mine": mine}, report: report}
}

func TestUnusablePasswordIsOnlyAWarningOnceInUse(t *testing.T) {
	t.Parallel()
	for verifier, isRefused := range map[string]bool{"": true, newVerifier("other", "salt"): true, newVerifier("a\n", "salt"): false} {
		o := observeRole(t, "roles: [{name: app, passwordSecret: mine}]", "a\n", Report{Verifiers: map[string]string{"app": verifier}})
		d := o.Decide(Rotation{})
		assert.Check(t, (len(d.Problems) == 1) == isRefused && (len(d.Notes) == 1) != isRefused && len(d.Changes) == 0, "%+v", d.Summary)
		assert.Equal(t, len(o.UnusablePasswords()), 1)
	}
}

func TestConnectionStringsOmitWhatWouldFail(t *testing.T) {
	t.Parallel()
	o := observeRole(t, "roles: [{name: writer}, {name: reader}]", "", Report{ReadOnly: []string{"reader"}})
	for _, role := range o.Topology.Spec.Roles {
		data := o.secretData(role, "", regions.ClusterState{})
		jdbc, err := url.Parse(data["jdbc-uri"][len("jdbc:"):])
		assert.NilError(t, err)
		assert.Check(t, !jdbc.Query().Has("password"), jdbc)
		assert.Equal(t, jdbc.Query().Get("targetServerType"), map[string]string{"writer": "primary", "reader": "preferPrimary"}[role.Name])
		assert.Check(t, strings.HasPrefix(data["uri"], "postgresql://"+role.Name+"@"), data["uri"])
		assert.Equal(t, strings.Contains(data["uri"], "target_session_attrs=read-write"), role.Name == "writer")
	}
}

func TestKilledRotationNeverLosesOrRepeatsAPassword(t *testing.T) {
	t.Parallel()
	const writes = 7
	for i := range 2 * (writes - 1) {
		count := 0
		random := func() string { count++; return fmt.Sprint("value", count) }
		s := &store{secrets: copies{}, verifiers: map[string]string{}}
		_, err := reconcile(t, s, "", random)
		assert.NilError(t, err)
		first := s.verifiers[oddRole]
		s.failsAt, s.isAmbiguous = i/2+1, i%2 == 1
		_, err = reconcile(t, s, oddRole, random)
		assert.Assert(t, err != nil)
		second := s.verifiers[oddRole]
		for _, data := range s.secrets {
			assert.Check(t, Accepts(second, data[KeyPassword]) || Accepts(second, data[KeyNextPassword]), i)
		}
		_, err = reconcile(t, s, oddRole, random)
		assert.NilError(t, err)
		assert.Check(t, s.verifiers[oddRole] != first && (second == first || s.verifiers[oddRole] == second), i)
		summary, _ := reconcile(t, s, "", random)
		assert.Check(t, summary.IsEmpty() && Accepts(s.verifiers[oddRole], s.secrets["c"][KeyPassword]), i)
	}
}
