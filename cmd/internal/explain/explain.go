// Package explain looks up codes, topology fields, alerts and pages in the manual.
package explain

import (
	"cmp"
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/docs/guides"
	"quorate.dev/quorate/docs/reference"
	"quorate.dev/quorate/docs/runbooks"
	"quorate.dev/quorate/internal/lists"
)

const kindField, kindAlert = "field", "alert"

// Entry is one row of a table, or a page.
type Entry struct {
	// Name is a code, the full path of a field, an alert, or a page such as runbooks/lost-node.
	Name string `json:"name"`
	Kind string `json:"kind"`
	// Details are the other columns, as plain text.
	Details []Detail `json:"details"`
	// Fields are the keys inside a field that is an object, or a list of objects.
	Fields []string `json:"fields,omitempty"`
	// Text is a page, or an alert's runbook, in Markdown without links. Find sets it.
	Text   string `json:"text,omitempty"`
	Source string `json:"source"`

	markdown string // the source of Text
	section  string // the path of the section that describes Fields
}

// Detail is one cell and the header of its column.
type Detail struct {
	Label string `json:"label"`
	Text  string `json:"text"`
}

// Entries is the whole reference.
type Entries []Entry

// Load reads the embedded pages.
func Load() (Entries, error) {
	references, referenceErr := readPages(reference.Pages(), "docs/reference", "reference")
	guidePages, guideErr := readPages(guides.Pages(), "docs/guides", "guide")
	runbookPages, runbookErr := readPages(runbooks.Pages(), "docs/runbooks", "runbook")
	alerts, alertErr := readAlerts(runbookPages)
	inReference := readTables(references, []table{
		{"refusals.md", "Code", "refusal"},
		{"problems.md", "Code", "validation problem"},
		{"states.md", "Code", "state"},
		{"states.md", "Reason", "survival check reason"},
		{"safety-checks.md", "Check", "safety check"},
		{"manifest-checks.md", "Code", "manifest check"},
		{"preflight.md", "Check", "preflight check"},
		{"preflight.md", "Code", "preflight result"},
		{"notes.md", "Note", "note"},
		{"notes.md", "Drift", "drift of a saved plan"},
		{"drills.md", "Code", "restore drill result"},
		{"profiles.md", "Refusal", "profile test refusal"},
		{"exit-codes.md", "Code", "exit code"},
		{"topology.md", "Field", kindField},
	})
	inGuides := readTables(slices.Concat(guidePages, runbookPages), []table{
		{"", "Warning", "replica warning"},
		{"", "Obstacle", "import obstacle"},
		{"", "Code", "restore or recovery error"},
	})
	return slices.Concat(append(inReference, inGuides...).withNestedFields(), alerts, runbookPages, guidePages, references),
		errors.Join(referenceErr, guideErr, runbookErr, alertErr)
}

// table selects tables by their page's file name, unless that is empty, and by the header of their first column.
type table struct{ page, header, kind string }

func readTables(pages Entries, tables []table) (all Entries) {
	for _, t := range tables {
		for _, page := range pages {
			if t.page == "" || t.page == path.Base(page.Source) {
				all = append(all, t.parse(page.Source, page.markdown)...)
			}
		}
	}
	return all
}

var (
	namePattern      = regexp.MustCompile("`([^`]+)`|^([0-9]+)$")
	linkPattern      = regexp.MustCompile(`\[((?:[^\[\]]|\[\])+)\]\(([^)]+)\)`)
	sectionPattern   = regexp.MustCompile(`^\[((?:spec|metadata)[\w.\[\]]*)\]\(#`)
	subscriptPattern = regexp.MustCompile(`\[[0-9*]*\]`)
)

func (t table) parse(source, text string) (out Entries) {
	var header []string
	prefix := ""
	for line := range strings.Lines(text) {
		if heading, is := strings.CutPrefix(line, "## "); is && t.kind == kindField {
			prefix = subscriptPattern.ReplaceAllString(strings.TrimSpace(heading), "") + "."
		}
		switch cells := splitRow(line); {
		case cells == nil || header == nil:
			header = cells
		case header[0] == t.header:
			for _, name := range namePattern.FindAllStringSubmatch(cells[0], -1) {
				entry := Entry{Name: prefix + name[1] + name[2], Kind: t.kind, Details: details(source, header, cells), Source: source}
				if link := sectionPattern.FindStringSubmatch(cells[len(cells)-1]); link != nil {
					entry.section, entry.Details = subscriptPattern.ReplaceAllString(link[1], ""), entry.Details[:len(entry.Details)-1]
				}
				out = append(out, entry)
			}
		}
	}
	return out
}

// splitRow returns nil for a line that is not part of a table.
func splitRow(line string) []string {
	line, isRow := strings.CutPrefix(strings.TrimSpace(line), "|")
	if !isRow {
		return nil
	}
	return lists.Map(strings.Split(strings.ReplaceAll(strings.TrimSuffix(line, "|"), `\|`, "\x00"), "|"), func(cell string) string {
		return strings.TrimSpace(strings.ReplaceAll(cell, "\x00", "|"))
	})
}

func details(source string, header, cells []string) (out []Detail) {
	for i := 1; i < min(len(header), len(cells)); i++ {
		if cells[i] != "" {
			out = append(out, Detail{header[i], plainLinks(source, strings.ReplaceAll(cells[i], "**", ""))})
		}
	}
	return out
}

// withNestedFields sets Entry.Fields. The page describes a type only once, so its fields are copied to the other paths that use it.
func (all Entries) withNestedFields() Entries {
	documented := slices.Clone(all)
	for i := 0; i < len(all); i++ {
		for _, child := range documented {
			key, isInside := strings.CutPrefix(child.Name, cmp.Or(all[i].section, all[i].Name)+".")
			if all[i].Kind != kindField || !isInside || strings.Contains(key, ".") {
				continue
			}
			all[i].Fields = append(all[i].Fields, key)
			if name := all[i].Name + "." + key; name != child.Name {
				child.Name, child.section = name, cmp.Or(child.section, child.Name)
				all = append(all, child)
			}
		}
	}
	return all
}

// Find returns the entries for a code, a field, an alert or a page.
func (all Entries) Find(query string) Entries {
	found := all.findPage(query)
	if found == nil {
		found = all.findByName(query)
	}
	return lists.Map(found, Entry.withText)
}

// findByName ignores case, hyphens, list indexes and the brackets in which messages print codes.
// A field may omit "spec.", or any other start of its path if nothing else matches. A runbook may omit "runbooks/", and an
// alert "Quorate".
func (all Entries) findByName(query string) Entries {
	normalise := func(name string) string {
		return strings.ToLower(strings.ReplaceAll(strings.Trim(subscriptPattern.ReplaceAllString(name, ""), "[]. "), "-", ""))
	}
	query = normalise(query)
	exact := lists.Filter(all, func(e Entry) bool {
		return normalise(e.Name) == query || normalise(e.Name) == "spec."+query || normalise(e.Name) == "runbooks/"+query ||
			slices.ContainsFunc(e.Details, func(d Detail) bool { return d.Label == "State" && normalise(d.Text) == query })
	})
	if len(exact) > 0 {
		return exact
	}
	if found := lists.Filter(all, func(e Entry) bool {
		name := normalise(e.Name)
		return strings.HasSuffix(name, "."+query) || strings.HasSuffix(name, "/"+query) || name == "quorate"+query
	}); len(found) > 0 {
		return found
	}
	if m := mapKeyPattern.FindStringSubmatch(query); m != nil {
		return all.findByName(m[1] + m[2])
	}
	return lists.Filter(all, func(e Entry) bool {
		start, isFamily := strings.CutSuffix(normalise(e.Name), "…")
		return isFamily && strings.HasPrefix(query, start)
	})
}

// mapKeyPattern matches the path of an entry in a map, whose key the user or the profile chooses.
var mapKeyPattern = regexp.MustCompile(`^(?:spec\.)?(?:(parameters|archive\.repository)[.\[].+|(sidecars)\..+)$`)

// Names returns the names of all entries, sorted.
func (all Entries) Names() []string {
	return lists.SortedUnique(lists.Map(all, func(e Entry) string { return e.Name }))
}
