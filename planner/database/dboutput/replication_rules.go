package dboutput

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/regions"
)

// ReadReplication parses the replication rules for user and system data, resolves their inherited fields, and returns them in the
// database's order. It omits a rule that sets neither a voter count nor constraints, because its parent stands for it.
func ReadReplication(query profiles.Replication, stdout string) ([]regions.ReplicationRule, error) {
	parsed, err := parseCSVTable(profiles.HealthTable{Name: "replication rules", Key: query.Name, SameEverywhere: []string{query.Rule}},
		stdout)
	if err != nil {
		return nil, err
	}
	tree := ruleTree{query: query, texts: map[string]string{}}
	for _, r := range parsed.rows {
		tree.texts[r.columnText(query.Name)] = r.columnText(query.Rule)
	}
	var out []regions.ReplicationRule
	for _, r := range parsed.rows {
		out = append(out, tree.resolve(ruleText{r.columnText(query.Name), r.columnText(query.Rule)})...)
	}
	if regions.VotersOfRule(out, query.Default) == 0 {
		return nil, fmt.Errorf("the database's replication rules do not specify the number of voters for %s", query.Default)
	}
	return out, nil
}

// ruleTree has the texts of a database's replication rules, by name.
type ruleTree struct {
	query profiles.Replication
	texts map[string]string
}

type ruleText struct{ name, text string }

// resolve returns two rules if an inherited field overrides the rule's own voter count. Both must then tolerate a failure.
func (t ruleTree) resolve(own ruleText) []regions.ReplicationRule {
	lineage := t.lineage(own)
	rule := regions.ReplicationRule{Of: own.name, System: matchesPattern(t.query.Internal, own.name)}
	var setsConstraints bool
	if syntax := t.query.Constraints; syntax != nil {
		rule.Constraints = resolveConstraints(*syntax, lineage)
		setsConstraints = slices.ContainsFunc(syntax.Fields, func(field string) bool { return matchesPattern(field, own.text) })
	}
	// Parsed constraints name their region, so they are more precise than OneRegion, which stands for any region.
	isOneRegion := matchesPattern(t.query.OneRegion, own.text)
	rule.OneRegion = isOneRegion && !setsConstraints

	var out []regions.ReplicationRule
	ownVoters, _ := t.voterCount(lineage[:1])
	if ownVoters > 0 {
		stated := rule
		stated.Voters, stated.OneRegion = ownVoters, rule.OneRegion || isOneRegion && !rule.System
		out = append(out, stated)
	}
	rule.Voters, rule.VotersFrom = t.voterCount(lineage)
	if rule.Voters != ownVoters && (ownVoters > 0 || setsConstraints || isOneRegion) {
		out = append(out, rule)
	}
	return out
}

// lineage returns a rule and its ancestors, nearest first. An ancestor that the database does not list has no text.
func (t ruleTree) lineage(own ruleText) []ruleText {
	out := []ruleText{own}
	for name := own.name; name != t.query.Default; {
		if name = t.parentName(name); len(out) > len(t.query.Parents) { // the patterns may form a cycle
			name = t.query.Default
		}
		out = append(out, ruleText{name, t.texts[name]})
	}
	return out
}

func (t ruleTree) parentName(name string) string {
	for _, p := range t.query.Parents {
		pattern := profiles.MustPattern(p.Match)
		if m := pattern.FindStringSubmatchIndex(name); m != nil {
			return string(pattern.ExpandString(nil, p.Parent, name, m))
		}
	}
	return t.query.Default
}

// voterCount returns the voter count of a lineage and the rule that sets it, or 0.
func (t ruleTree) voterCount(lineage []ruleText) (voters int, from string) {
	for _, field := range t.query.Voters {
		value, from := inheritField(field, lineage)
		if n, _ := strconv.Atoi(value); n > 0 {
			return n, from
		}
	}
	return 0, ""
}

// inheritField returns what a pattern captures in the nearest rule that it matches, and that rule's name.
func inheritField(field string, lineage []ruleText) (value, from string) {
	for _, rule := range lineage {
		if m := profiles.MustPattern(field).FindStringSubmatch(rule.text); m != nil {
			return m[1], rule.name
		}
	}
	return "", ""
}

func matchesPattern(pattern, text string) bool {
	return pattern != "" && profiles.MustPattern(pattern).MatchString(text)
}

// resolveConstraints returns nil if the lineage constrains nothing.
func resolveConstraints(syntax profiles.ConstraintSyntax, lineage []ruleText) *survival.PlacementConstraints {
	var sets [][]survival.Constraint
	var texts []string
	for _, field := range syntax.Fields {
		value, from := inheritField(field, lineage)
		if from == "" {
			continue
		}
		if set := parseConstraints(syntax, strings.TrimSpace(value)); len(set) > 0 {
			sets, texts = append(sets, set), append(texts, cmp.Or(value, "(unreadable)"))
		}
	}
	if len(sets) == 0 {
		return nil
	}
	return &survival.PlacementConstraints{Text: strings.Join(texts, " and "), Sets: sets}
}

// parseConstraints turns a value that it cannot parse into an unknown term on all replicas.
func parseConstraints(syntax profiles.ConstraintSyntax, value string) []survival.Constraint {
	if m := profiles.MustPattern(syntax.All).FindStringSubmatch(value); m != nil {
		if strings.TrimSpace(m[1]) == "" {
			return nil
		}
		return []survival.Constraint{{Terms: parseConstraintTerms(syntax, m[1])}}
	}
	counted := profiles.MustPattern(syntax.Counted)
	if value == "" || strings.TrimSpace(counted.ReplaceAllString(value, "")) != "" {
		return []survival.Constraint{{Terms: []survival.ConstraintTerm{{}}}}
	}
	var out []survival.Constraint
	for _, m := range counted.FindAllStringSubmatch(value, -1) {
		count, _ := strconv.Atoi(m[2]) // 0 stands for all replicas
		out = append(out, survival.Constraint{Count: count, Terms: parseConstraintTerms(syntax, m[1])})
	}
	return out
}

func parseConstraintTerms(syntax profiles.ConstraintSyntax, terms string) []survival.ConstraintTerm {
	var out []survival.ConstraintTerm
	for text := range strings.SplitSeq(terms, ",") {
		var term survival.ConstraintTerm
		if m := profiles.MustPattern(syntax.Term).FindStringSubmatch(strings.TrimSpace(text)); m != nil {
			term = survival.ConstraintTerm{Prohibited: m[1] != "", Region: m[2], Zone: m[3]}
		}
		out = append(out, term)
	}
	return out
}
