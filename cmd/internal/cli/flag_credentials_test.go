package cli

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/suggest"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/edit"
	"quorate.dev/quorate/regions/load"
)

func runWithInput(t *testing.T, stdin string, args ...string) (code int, output string) {
	var out strings.Builder
	p := &process{
		in: strings.NewReader(stdin), out: &out, err: &out, env: os.Getenv, now: time.Now, random: rand.Reader,
		interrupts: &session.InterruptDispatcher{},
	}
	return p.runCommandLine(t.Context(), args), out.String()
}

func writeExample(t *testing.T, profile string) string {
	file := filepath.Join(t.TempDir(), "db.yaml")
	code, output := runWithInput(t, "", "init", "--example", profile, "--output-file", file)
	assert.Equal(t, code, 0, output)
	return file
}

func TestCredentialsInPlaceOfPathsAreNotPrinted(t *testing.T) {
	const secret = "Zq8xW2mK7vB4nT9cL5rY3hD6"
	const kubeconfig = "apiVersion: v1\nkind: Config\nusers:\n- name: ci\n  user:\n    token: " + secret + "\n"
	t.Setenv("HOME", t.TempDir())
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "absent"))
	file := writeExample(t, "etcd")
	encoded := base64.StdEncoding.EncodeToString([]byte(kubeconfig))
	for _, value := range []string{
		kubeconfig, `{"users":[{"user":{"token":"` + secret + `"}}]}`, encoded, secret, "https://ci:" + secret + "@example.invalid/a",
		"https://hooks.example.invalid/services/T01/B02/" + secret,
		"-----BEGIN PRIVATE KEY-----\n" + secret + "\n-----END PRIVATE KEY-----\n",
	} {
		check := func(stdin string, args ...string) {
			t.Helper()
			code, output := runWithInput(t, stdin, args...)
			assert.Check(t, code != 0 && !strings.Contains(output, secret) && !strings.Contains(output, encoded[:20]),
				"%q: %s", args, output)
		}
		check("", "status", "-f", file, "--kubeconfig", value, "--output", "json")
		check("", append([]string{"status", "-f", file, "--kubeconfig"}, strings.Fields(value)...)...)
		check("", "validate", "--file="+value)
		check("", "validate", "-f"+value)
		check("", "validate", value)
		check("", "status", "--config", value)
		check("", "certs", "rotate", "-f", file, "--dry-run", "--ca-certificate", value, "--ca-key", value)
		check("", "status", "--timeout", value)
		check("", value)
		for _, key := range []string{"kubeconfig", "topology", "offline"} {
			query, err := json.Marshal(map[string]string{key: value})
			assert.NilError(t, err)
			check(string(query), "terraform", "external", "-f", file)
		}
		for _, name := range []string{"KUBECONFIG", "QUORATE_KUBECONFIG", "QUORATE_FILE", "QUORATE_CONFIG"} {
			t.Run(name, func(t *testing.T) {
				t.Setenv(name, value)
				if !strings.HasSuffix(name, "KUBECONFIG") {
					check("", "status")
					return
				}
				check("", "status", "-f", file)
				code, output := runWithInput(t, "", "validate", "-f", file)
				assert.Check(t, code == 0 && !strings.Contains(output, secret), "validate needs no kubeconfig: %s", output)
			})
		}
	}
}

func TestStatementsAreNotTakenForCredentials(t *testing.T) {
	t.Parallel()
	const statement = `select '{"password": 1}'`
	p := &process{out: io.Discard, err: io.Discard}
	for _, args := range [][]string{{"-e", statement}, {"--execute=" + statement}, {"-e" + statement}, {"--", "-c", statement}} {
		assert.NilError(t, p.checkArguments(newRootCommand(p), append([]string{"sql"}, args...)))
	}
}

func TestJSONAndCommandsAreNotTakenForCredentials(t *testing.T) {
	t.Parallel()
	p := &process{out: io.Discard, err: io.Discard}
	for _, args := range [][]string{
		{"terraform", "destroy", "--clusters", `{"token-use1":{"context":"a","namespace":"b"}}`},
		{"drill", "run", "region-loss", "--probe", `exec:psql "host=db password=$X"`, `--probe=exec:curl -d '{"users":1}' -H "Token: $T"`},
	} {
		assert.NilError(t, p.checkArguments(newRootCommand(p), args))
	}
}

func TestForeignTextGetsNoFlags(t *testing.T) {
	t.Parallel()
	const foreign = "run `quorate apply` or kubectl --context a"
	c := &suggest.Completer{Commands: []string{"apply"}, Flags: []suggest.Flag{{Names: []string{"--kubeconfig"}, Value: "k"}}}
	plan := &planner.Plan{
		Notes: []string{"run `quorate apply`", `the value "a long text that is wrapped: ` + foreign + `" is unusual`},
		Objects: []planner.ObjectChange{{
			Action: planner.ActionUpdate, Object: regions.ObjectRef{Kind: "ConfigMap", Name: "a"},
			Fields: []planner.FieldChange{{Path: "data.a", Before: "a", After: foreign}},
		}},
		Settings: []planner.SettingChange{{Name: "a", After: foreign}},
		Profile:  &planner.ProfileView{ApproveIn: []string{"a"}, Changes: []planner.ProfileChange{{Path: "a", Value: foreign}}},
	}
	for _, style := range []view.Style{{}, {Width: 60, Suggestions: c}} {
		var out strings.Builder
		w := suggestingWriter{&out, func() *suggest.Completer { return c }}
		view.WritePlan(w, style, plan)
		view.WriteEditText(w, style, view.TopologyEdit{Lines: []edit.Line{{Added: true, After: "replicas: 1 # " + foreign}}})
		view.RecordedRun{Changed: foreign}.WriteDetails(w, style)
		text := strings.Join(strings.Fields(out.String()), " ")
		assert.Check(t, strings.Count(text, foreign) == 6 && strings.Count(text, "--kubeconfig k") == 1, text)
	}
}

func TestOnlyNewMembersWithLongNamesAreRefused(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	short := writeExample(t, "postgres")
	text, err := os.ReadFile(short)
	assert.NilError(t, err)
	topology, _ := load.Parse(text, short)
	name := "- name: " + topology.OrderedClusters()[0].Name + "\n"
	assert.Assert(t, strings.Count(string(text), name) == 1, string(text))
	longText := strings.Replace(string(text), name, "- name: "+strings.Repeat("c", 62)+"\n", 1)
	long, updated := filepath.Join(t.TempDir(), "long.yaml"), filepath.Join(t.TempDir(), "updated.yaml")
	assert.NilError(t, os.WriteFile(long, []byte(longText), 0o600))
	assert.NilError(t, os.WriteFile(updated, []byte(strings.Replace(longText, topology.Spec.Image, topology.Spec.Image+"-b", 1)), 0o600))
	for _, c := range []struct {
		args []string
		want int
	}{
		{[]string{"-f", long}, ExitUnsafe},
		{[]string{"--from", short, "-f", long}, ExitUnsafe},
		{[]string{"--from", long, "-f", updated}, 0},
	} {
		code, output := runWithInput(t, "", append([]string{"rehearse"}, c.args...)...)
		assert.Check(t, code == c.want && strings.Contains(output, load.CodeMemberNameTooLong), "%q: %d %s", c.args, code, output)
	}
}
