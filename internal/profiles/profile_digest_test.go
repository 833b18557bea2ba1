package profiles

import (
	"reflect"
	"testing"

	"gotest.tools/v3/assert"
)

func TestProfileDigestCoversBehaviourOnly(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		edit    func(*Profile)
		changes bool
	}{
		"command":        {func(p *Profile) { p.Members.PreRemove.Argv[1] = "other" }, true},
		"inlined hook":   {func(p *Profile) { p.Members.List.Timeout = "1h" }, true},
		"health rule":    {func(p *Profile) { p.Hooks.HealthCheck.Tables[0].MustBeTrue = nil }, true},
		"port":           {func(p *Profile) { p.Ports["http"]++ }, true},
		"removed hook":   {func(p *Profile) { p.Hooks.Init = nil }, true},
		"table name":     {func(p *Profile) { p.Hooks.HealthCheck.Tables[0].Name = "other" }, false},
		"health message": {func(p *Profile) { p.Hooks.HealthCheck.Tables[0].Messages = map[string]string{"a": "b"} }, false},
		"upgrade advice": {func(p *Profile) {
			p.Upgrade.MinorUpgradeAdvice, p.Upgrade.DowngradeAdvice, p.Upgrade.Finalization.Blocked = "a", "b", "c"
		}, false},
		"obstacle":       {func(p *Profile) { o := &p.Upgrade.Finalization.Blockers[0]; o.Message, o.Description = "a", "b" }, false},
		"title, example": {func(p *Profile) { p.CommandLine.Title, p.Topology.Image = "a", "b" }, false},
		"rule syntax":    {func(p *Profile) { p.Hooks.Replication.Parents, p.Hooks.Replication.Constraints = nil, nil }, false},
		"old digests":    {func(p *Profile) { p.CompatibleDigests = []string{"sha256:0"} }, false},
	} {
		p, err := Load("cockroachdb", ConnectionOptions{AdvertisedScheme: "http"})
		assert.NilError(t, err)
		before := p.Digest()
		c.edit(&p)
		assert.Check(t, p.MatchesDigest(before) != c.changes, name)
	}
}

func TestProfileDigestIgnoresGoNames(t *testing.T) {
	t.Parallel()
	before := struct {
		Argv    []string `yaml:"argv"`
		Timeout string   `yaml:"timeout"`
	}{[]string{"a"}, "1s"}
	after := struct {
		Limit   string   `yaml:"timeout"`
		Command []string `yaml:"argv"`
		Added   *Hook    `yaml:"added"`
	}{Limit: "1s", Command: []string{"a"}}
	assert.DeepEqual(t, digestValue(reflect.ValueOf(before), ""), digestValue(reflect.ValueOf(after), ""))
}
