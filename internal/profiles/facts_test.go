package profiles

import (
	"bytes"
	"io/fs"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"
)

func TestEveryProfileHasCompleteFacts(t *testing.T) {
	if got, want := Names(), []string{"cockroachdb", "etcd", "generic", "postgres"}; !slices.Equal(got, want) {
		t.Errorf("the profiles are %v, want %v", got, want)
	}
	for _, name := range Names() {
		f, ok := Of(name)
		if !ok || f.Model == "" {
			t.Errorf("profile %s has no facts: %+v", name, f)
		}
		if _, err := fs.Stat(FS(), name+"/base"); (err == nil) != f.BringsManifests {
			t.Errorf("profile %s has a base, or has none, and its facts say otherwise", name)
		}
		if f.Model == "ranges" && (f.DefaultVoters["node"] == 0 || f.DefaultVoters["zone"] == 0 || f.DefaultVoters["region"] == 0) {
			t.Errorf("profile %s gives no voters for some failure: %v", name, f.DefaultVoters)
		}
		if _, err := regexp.Compile(f.Running.Spread.Rotator.Command); err != nil {
			t.Errorf("profile %s, commandLine.expansion.rotator.command: %v", name, err)
		}
		if r := f.Running; r.Start != "" {
			if _, err := regexp.Compile(r.Start); err != nil || r.Title == "" ||
				f.Topology.OwnBase && (len(r.Advertised) == 0 || len(r.URLs) == 0 && (r.Insecure == "" || len(r.Listens) == 0)) {
				t.Errorf("profile %s recognises a running database, but could not read it: %+v, %v", name, r, err)
			}
		}
	}
	if _, ok := Of("cassandra"); ok {
		t.Error("a profile was found that does not exist")
	}
}

// Facts is copied field by field from the decoded definition. Decoding the file directly detects a field that was missed.
func TestFactsMatchProfileYAML(t *testing.T) {
	for _, got := range All() {
		data, err := fs.ReadFile(FS(), got.Name+"/profile.yaml")
		assert.NilError(t, err)
		want := Facts{BringsManifests: got.BringsManifests, Snapshots: bytes.Contains(data, []byte("\nsnapshots:\n"))}
		assert.Equal(t, got.SwitchoverLimit == "", got.Name == "etcd" || got.Name == "postgres")
		want.SwitchoverLimit = got.SwitchoverLimit
		want.DNSZoneOptional, want.VerifiesMembership = got.Name == Generic, got.Name != Generic
		want.IdentifiesMembers = got.Name != Generic
		want.SystemVoters = map[string]int{"cockroachdb": 5}[got.Name]
		assert.Equal(t, len(got.Images) > 0, got.Name == "etcd" || got.Name == "postgres")
		want.Images = got.Images
		if got.Name == "postgres" { // these have no YAML key in Facts
			assert.Assert(t, got.Layout.Regions == 3 && got.Configuration != nil && len(got.Sidecars)+len(got.GeneratedSecrets) == 2)
			assert.Assert(t, got.StartupState && got.InitialStateVariable)
			want.Layout, want.Sidecars, want.GeneratedSecrets = got.Layout, got.Sidecars, got.GeneratedSecrets
			assert.Assert(t, got.Archive != nil && got.Endpoints != nil)
			want.Archive, want.Endpoints = got.Archive, got.Endpoints
			want.Configuration, want.StartupState, want.InitialStateVariable = got.Configuration, true, true
			assert.Equal(t, got.MemberName.MaxBytes, 63)
			want.ReadReplicas, want.MemberName = true, got.MemberName
		}
		assert.NilError(t, yaml.Unmarshal(bytes.ReplaceAll(data, []byte("initialListFlag:"), []byte("listedIn:")), &want))
		assert.DeepEqual(t, got, want)
	}
}

// DecodeBuiltin does not report unknown fields, so this test does.
func TestBuiltinProfilesDecodeStrictly(t *testing.T) {
	for _, name := range Names() {
		data, err := fs.ReadFile(profileFS, name+"/"+FileName)
		assert.NilError(t, err)
		for _, opts := range []ConnectionOptions{{}, {CertDir: "/a: b", AdvertisedScheme: "https"}} {
			want, err := Decode(data, opts)
			assert.NilError(t, err)
			got, err := DecodeBuiltin(data, opts)
			assert.NilError(t, err)
			assert.Assert(t, reflect.DeepEqual(got, want), name)
		}
	}
}

// Every file of a profile's manifests is a template, which would silently change a script with double braces.
func TestScriptsHaveNoTemplateActions(t *testing.T) {
	names, err := fs.Glob(FS(), "*/base/*.py")
	assert.Assert(t, err == nil && len(names) > 0)
	for _, name := range names {
		data, err := fs.ReadFile(FS(), name)
		assert.Check(t, err == nil && !bytes.Contains(data, []byte("{{")), name)
	}
}
