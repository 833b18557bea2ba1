package load

import (
	"bytes"
	"fmt"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"golang.org/x/text/encoding/unicode"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

const smallestProfile = `apiVersion: quorate.dev/v1alpha1
kind: Profile
name: mydb
model: quorum-group
hooks:
  healthCheck:
    tables:
      - name: ping
        runOn: everyReplica
        argv: [mydb-cli, ping, 1]
`

const directoryTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: ./mydb
  base: ./base
  dns: {zone: db.example.com}
  regions:
    - {name: r1, clusters: [{name: c1, replicas: 1}]}
    - {name: r2, clusters: [{name: c2, replicas: 1}]}
    - {name: r3, clusters: [{name: c3, replicas: 1}]}
`

const profileCertificates = `ports: {client: 7000}
certificates:
  trusted: ca.crt
  port: client
  issued: [{file: node, user: node, server: true}]
`

func parseWithProfileText(topology, profile string) (*regions.Topology, regions.Problems) {
	t, problems := ParseWithProfile([]byte(topology), "prod/topology.yaml", func(dir string) (fs.FS, error) {
		return fs.Sub(fstest.MapFS{"mydb/profile.yaml": {Data: []byte(profile)}}, strings.TrimPrefix(dir, "./"))
	})
	return t, problems.Errors()
}

func mustParseProfile(t *testing.T, text string) *profiles.Source {
	t.Helper()
	source, problems := parseProfile([]byte(text), "profile.yaml")
	assert.Assert(t, len(problems) == 0, problems)
	return source
}

func TestSmallestProfileDefinesTheQuorumModel(t *testing.T) {
	topology, problems := parseWithProfileText(directoryTopology, smallestProfile)
	assert.Assert(t, len(problems) == 0, problems)
	assert.Equal(t, topology.Spec.Survive.Failure, regions.FailureRegion)
}

// Each case appends to smallestProfile, or replaces a part of it. The problem must be on the line marked "# here".
func TestProfileProblemsHaveFileAndLine(t *testing.T) {
	const invalid = codeInvalidProfileValue
	for _, c := range []struct{ code, old, new, hint string }{
		{codeUnknownField, "healthCheck:", "helthCheck: # here", "healthCheck"},
		{codeUnknownField, "", "connections:\n  plain: {shceme: http} # here\n", "scheme"},
		{codeUnknownField, "name: mydb", "name\u200b: mydb # here", "zero-width space"},
		{codeDuplicateKey, "", "name: other # here\n", ""},
		{codeMergeKey, "", "client:\n  <<: {argv: [a]} # here\n", ""},
		{codeWrongType, "[mydb-cli, ping, 1]", "mydb-cli ping # here", "[sh, -c"},
		{codeWrongType, "ping, 1]", "{host}] # here", `"{host}"`},
		{codeWrongType, "ping, 1]", "null] # here", ""},
		{codeWrongType, "ping, 1]", "!!binary cm0=] # here", ""},
		{codeWrongType, "", "seedPort: 1.5 # here\n", ""},
		{codeNotYAML, "  healthCheck:", "\thealthCheck: # here", "tab"},
		{codeNotYAML, "apiVersion", "```yaml # here\napiVersion", "```"},
		{codeSeveralDocuments, "", "--- # here\nname: other\n", ""},
		{codeMissingAPIVersion, "apiVersion: quorate.dev/v1alpha1\nkind: Profile", "kind: Profile # here", ""},
		{codeUnknownAPIVersion, "v1alpha1", "v9 # here", ""},
		{codeUnknownKind, "kind: Profile", "kind: Topology # here", ""},
		{invalid, "name: mydb", "name: My DB # here", ""},
		{invalid, "quorum-group", "raft # here", ""},
		{invalid, "ping, 1]", `"{hots}"] # here`, ""},
		{invalid, "", "        timeout: soon # here\n", ""},
		{invalid, "", "connections: {plain: {arguments: [a, b]}}\nclient:\n  argv: [a]\nseedPort: 70000 # here\n", ""},
		{invalid, "", "  clusterID:\n    argv: [a]\n    value: '(' # here\n", ""},
		{invalid, "", "  noQuorum: {argv: [a]} # here\n", ""},
		{invalid, "", "members:\n  preRemove: {argv: [a, '{target}']} # here\n", ""},
		{invalid, "", "compatibleDigests: [a] # here\n", ""},
		{invalid, "", "topology:\n  replicas: -1 # here\n", ""},
		{invalid, "", "topology:\n  replicas: 100 # here\n", ""},
		{invalid, "", "dataPaths: {db: [data]} # here\n", ""},
		{invalid, "", "dataPaths: {db: []} # here\n", ""},
		{invalid, "", "defaultVoters: {node: 3} # here\n", ""},
		{invalid, "", "topology:\n  dataQuota: {flag: --quota} # here\n", ""},
		{invalid, "", "commandLine:\n  start: '(' # here\n", ""},
		{invalid, "", "commandLine:\n  checks:\n    directories:\n      - {name: a, variable: A, inMemory: mem} # here\n", ""},
		{invalid, "", "commandLine:\n  checks:\n    directories:\n      - {name: a, flags: [-d], path: '('} # here\n", ""},
		{invalid, "", strings.Replace(profileCertificates, "ca.crt", "../ca.crt # here", 1), ""},
		{invalid, "", strings.Replace(profileCertificates, "port: client", "port: peer # here", 1), ""},
		{codeFileTooLarge, "", "fixedFlags: [&a " + strings.Repeat("a", 9000) + strings.Repeat(", *a", 50) + "] # here\n", ""},
		{codeFileTooLarge, "", "fixedFlags: [" + strings.Repeat("a, ", maxProfileValues) + "a] # here\n", ""},
		{codeFileTooLarge, "", "connections: {plain: {arguments: [" + strings.Repeat("a, ", 200) + "a]}} # here\n", ""},
	} {
		text := smallestProfile + c.new
		if c.old != "" {
			text = strings.Replace(smallestProfile, c.old, c.new, 1)
		}
		before, _, _ := strings.Cut(text, "# here")
		topology, problems := parseWithProfileText(directoryTopology, text)
		assert.Check(t, topology.ProfileSource == nil && len(problems) == 1 && problems[0].Code == c.code &&
			problems[0].File == "prod/mydb/profile.yaml" && problems[0].Line == 1+strings.Count(before, "\n") &&
			problems[0].Hint != "" && strings.Contains(problems[0].Hint, c.hint), "%.80q: %v", c.new, problems)
	}
}

func TestTopologyProblemsWithProfileDirectory(t *testing.T) {
	withIdentity := strings.NewReplacer("c1,", "c1, replicaIDBase: 10,", "c2,", "c2, replicaIDBase: 20,", "c3,", "c3, replicaIDBase: 30,").
		Replace(directoryTopology) + "  identity: enabled\n"
	const builtinTLS = "  tls: {mode: builtin}\n"
	for _, c := range []struct{ code, topology, profile string }{
		{codeUnknownProfile, strings.Replace(directoryTopology, "./mydb", "./other", 1), ""},
		{codeUnknownProfile, strings.Replace(directoryTopology, "./mydb", "./mydb/profile.yaml", 1), ""},
		{codeInvalidProfile, strings.Replace(directoryTopology, "./mydb", "/mydb", 1), ""},
		{codeInvalidProfile, strings.Replace(directoryTopology, "./mydb", "https://example.com/mydb", 1), ""},
		{codeMissingBase, strings.Replace(directoryTopology, "  base: ./base\n", "", 1), ""},
		{codeMissingBase, strings.Replace(directoryTopology, "base: ./base", "tls: {mode: disabled}", 1), profileCertificates},
		{codeNotForProfile, directoryTopology + "  spread: enabled\n", "topology: {userBase: true}\n"},
		{codeNotForProfile, withIdentity + builtinTLS, ""},
		{codeTLSRequired, withIdentity, profileCertificates},
		{codeIdentityRequired, directoryTopology + builtinTLS, profileCertificates},
		{"", withIdentity + builtinTLS, profileCertificates},
		{"", directoryTopology + "  tls: {mode: secret, directory: /certs}\n", ""},
	} {
		_, problems := parseWithProfileText(c.topology, smallestProfile+c.profile)
		if c.code != "" {
			assert.Check(t, len(problems) == 1 && problems[0].Code == c.code && problems[0].File == "", "want %s: %v", c.code, problems)
			continue
		}
		assert.Check(t, len(problems) == 0, problems)
		_, problems = Parse([]byte(c.topology), "") // as the in-cluster DNS server and the run history do
		assert.Check(t, len(problems.Errors()) == 0, problems)
	}
}

func TestProfileDigestCoversValuesButNotFormatting(t *testing.T) {
	original := mustParseProfile(t, smallestProfile)
	// Clusters store these, so a new version of quorate must compute the same ones.
	assert.Equal(t, original.Digest, "sha256:0bbb73eeb2aa719a621ac4f4b2a72f986b427b14e1088a84d901ecbb98261174")
	assert.Equal(t, regions.NewProfileApproval(original).Entries["name"], "vs-AqS3hcB7fv-jzOiLYHiu_k0M")
	for _, same := range []string{
		"# comment\n" + smallestProfile + "client:\n",
		strings.ReplaceAll(smallestProfile, "\n", "\r\n"),
		"\ufeff" + smallestProfile,
		inUTF16(smallestProfile),
		strings.Replace(smallestProfile, "name: mydb\n", "", 1) + "name: 'mydb'\n",
		strings.NewReplacer("name: ping", "name: &p ping", "ping, 1]", "*p, '1']").Replace(smallestProfile),
	} {
		assert.Check(t, mustParseProfile(t, same).Digest == original.Digest, same)
	}
	digests := []string{original.Digest}
	for _, other := range []string{
		strings.Replace(smallestProfile, "ping, 1]", "ping, 2]", 1),
		strings.Replace(smallestProfile, "ping, 1]", "'ping, 1']", 1),
		smallestProfile + "        container: sidecar\n",
		smallestProfile + "  memberIdentity: {argv: [a], value: (a)}\n",
		smallestProfile + "client: {argv: [a]}\n",
		smallestProfile + "connections: {secure: {arguments: [a]}}\n",
	} {
		digest := mustParseProfile(t, other).Digest
		assert.Check(t, !slices.Contains(digests, digest), other)
		digests = append(digests, digest)
	}
}

func TestProfileEntriesShowEveryCharacter(t *testing.T) {
	source := mustParseProfile(t, smallestProfile+`client: {argv: [sh, -c, "a  b\n\e[2K\u202e"]}`+"\n")
	assert.DeepEqual(t, source.Entries[len(source.Entries)-1],
		profiles.Entry{Path: "client.argv", Value: `[sh, -c, "a  b\n\x1b[2K\u202e"]`, IsCommand: true})
}

func TestBuiltinProfilesAreValidStartingPoints(t *testing.T) {
	text, err := ProfileJSONSchema(func(string, string) string { return "" })
	assert.NilError(t, err)
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	assert.NilError(t, err)
	compiler := jsonschema.NewCompiler()
	assert.NilError(t, compiler.AddResource("profile.json", doc))
	schema, err := compiler.Compile("profile.json")
	assert.NilError(t, err)
	for _, name := range profiles.Names() {
		data, err := profiles.StartingPoint(name)
		assert.NilError(t, err)
		assert.Equal(t, mustParseProfile(t, string(data)).Profile.Name, name)
		assert.NilError(t, schema.Validate(yamlToJSONValue(t, data)))
	}
	examples, err := filepath.Glob("../../docs/examples/profiles/*/profile.yaml")
	assert.Assert(t, err == nil && len(examples) > 0, err)
	for _, file := range examples {
		mustParseProfile(t, string(mustReadFile(t, file)))
		assert.NilError(t, schema.Validate(yamlToJSONValue(t, mustReadFile(t, file))), file)
	}
	assert.NilError(t, schema.Validate(yamlToJSONValue(t, []byte(smallestProfile))))
	assert.Assert(t, schema.Validate(yamlToJSONValue(t, []byte(smallestProfile+"hook: {}\n"))) != nil)
	assert.NilError(t, mustCompileSchema(t).Validate(yamlToJSONValue(t, []byte(directoryTopology))))
}

// Whatever key is added to the format, an empty or malformed value must be a problem or be accepted, and must not cause a panic.
func TestEveryProfileKeyToleratesBadValues(t *testing.T) {
	var visit func(of reflect.Type, wrap string)
	visit = func(of reflect.Type, wrap string) {
		switch of.Kind() {
		case reflect.Pointer:
			visit(of.Elem(), wrap)
		case reflect.Slice:
			visit(of.Elem(), fmt.Sprintf(wrap, "[%s]"))
		case reflect.Map:
			visit(of.Elem(), fmt.Sprintf(wrap, "{a: %s}"))
		case reflect.Struct:
			checkProfileOrProblems(t, fmt.Sprintf(wrap, "{}"))
			for key, field := range profileFields(of) {
				visit(field.Type, fmt.Sprintf(wrap, "{"+key+": %s}"))
			}
		default:
			checkProfileOrProblems(t, fmt.Sprintf(wrap, map[bool]string{true: `"({"`, false: "-1"}[of.Kind() == reflect.String]))
		}
	}
	for key, field := range profileFields(reflect.TypeFor[profiles.Document]()) {
		visit(field.Type, "{apiVersion: quorate.dev/v1alpha1, kind: Profile, name: a, model: none, "+key+": %s}")
	}
}

func checkProfileOrProblems(t *testing.T, text string) {
	t.Helper()
	source, problems := parseProfile([]byte(text), "profile.yaml")
	assert.Assert(t, (source == nil) == (len(problems) > 0), "%s: %v", text, problems)
	for _, p := range problems {
		assert.Assert(t, p.Line > 0 && p.Hint != "", "%s: %v", text, p)
		// A value's error must start with the path of its key, or it would be reported on line 1.
		assert.Assert(t, p.Code != codeInvalidProfileValue || p.Path != "" || strings.HasSuffix(p.Message, "is missing"), "%s: %v", text, p)
	}
}

func FuzzParseProfile(f *testing.F) {
	f.Add(smallestProfile + profileCertificates)
	f.Add(smallestProfile + "fixedFlags: &a [*a]\n")
	f.Add(smallestProfile + "connections: {plain: {arguments: &a [x]}}\nclient: {argv: ['{arguments}']}\nfixedFlags: *a\n")
	f.Fuzz(checkProfileOrProblems)
}

func inUTF16(text string) string {
	encoded, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	return encoded
}
