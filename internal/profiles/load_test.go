package profiles

import (
	"bytes"
	"io/fs"
	"reflect"
	"regexp"
	"slices"
	"testing"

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
		if _, err := fs.Stat(FS(), name+"/base"); (err == nil) != f.HasBuiltinManifests() {
			t.Errorf("profile %s has a base, or has none, and its facts say otherwise", name)
		}
		if f.Model == "ranges" && (f.DefaultVoters["node"] == 0 || f.DefaultVoters["zone"] == 0 || f.DefaultVoters["region"] == 0) {
			t.Errorf("profile %s gives no voters for some failure: %v", name, f.DefaultVoters)
		}
		if _, err := regexp.Compile(f.CommandLine.Expansion.Rotator.Command); err != nil {
			t.Errorf("profile %s, commandLine.expansion.rotator.command: %v", name, err)
		}
		if r := f.CommandLine; r.Start != "" {
			if _, err := regexp.Compile(r.Start); err != nil || r.Title == "" ||
				f.Topology.UserBase && (len(r.Advertised) == 0 || len(r.URLs) == 0 && (r.Insecure == "" || len(r.Listens) == 0)) {
				t.Errorf("profile %s recognises a running database, but could not read it: %+v, %v", name, r, err)
			}
		}
	}
	if _, ok := Of("cassandra"); ok {
		t.Error("a profile was found that does not exist")
	}
}

// decodeBuiltin does not report unknown fields, so this test does.
func TestBuiltinProfilesDecodeStrictly(t *testing.T) {
	for _, name := range Names() {
		data, err := fs.ReadFile(profileFS, name+"/"+FileName)
		assert.NilError(t, err)
		for _, opts := range []ConnectionOptions{{}, {CertDir: "/a: b", AdvertisedScheme: "https"}} {
			want, err := Decode(data, opts)
			assert.NilError(t, err)
			got, err := decodeBuiltin(data, opts)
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
