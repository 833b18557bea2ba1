package explain

import (
	"io/fs"
	"path"
	"regexp"
	"strings"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/docs/examples/monitoring"
)

// readPages returns an entry such as runbooks/lost-node for each page.
func readPages(pages fs.FS, directory, kind string) (all Entries, err error) {
	names, err := fs.Glob(pages, "*.md")
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		text, err := fs.ReadFile(pages, name)
		if err != nil {
			return nil, err
		}
		source := path.Join(directory, name)
		all = append(all, Entry{Name: pageName(source), Kind: kind, Details: []Detail{}, Source: source, markdown: string(text)})
	}
	return all, nil
}

// pageName accepts a page's path in the repository, or its URL there or on the site.
func pageName(source string) string {
	directory, file := path.Split(strings.TrimSuffix(source, "/"))
	return path.Base(directory) + "/" + strings.TrimSuffix(file, ".md")
}

// readAlerts returns an entry for each alert, with the section that its runbook_url names.
func readAlerts(runbooks Entries) (all Entries, err error) {
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert               string
				Labels, Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal([]byte(monitoring.Rules()), &file); err != nil {
		return nil, err
	}
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			for _, e := range runbooks.findPage(rule.Annotations["runbook_url"]) {
				e.Name, e.Kind, e.Details = rule.Alert, kindAlert, []Detail{{"Severity", rule.Labels["severity"]}}
				all = append(all, e)
			}
		}
	}
	return all, nil
}

// findPage takes a page's name or path, with an optional #section.
func (all Entries) findPage(query string) Entries {
	name, anchor, hasAnchor := strings.Cut(query, "#")
	for _, e := range all {
		if e.markdown == "" || e.Name != pageName(name) {
			continue
		}
		if hasAnchor {
			e.markdown, e.Source = section(e.markdown, anchor), e.Source+"#"+anchor
		}
		if e.markdown != "" {
			return Entries{e}
		}
	}
	return nil
}

var (
	// headingPattern matches code blocks too, so that a comment in one is not taken for a heading.
	headingPattern  = regexp.MustCompile("(?ms)^ *```.*?^ *```|^(#+) ([^\n]+)")
	notInAnchor     = regexp.MustCompile(`[^\pL\pN _-]`)
	commentsPattern = regexp.MustCompile(`(?s)<!--.*?-->\n?`)
)

// section returns the heading with a GitHub anchor, and its text and subsections, or "".
func section(markdown, anchor string) string {
	start, level := len(markdown), 0
	for _, m := range headingPattern.FindAllStringSubmatchIndex(markdown, -1) {
		switch depth := m[3] - m[2]; {
		case depth == 0:
		case depth <= level:
			return markdown[start:m[0]]
		case level == 0 && anchorOf(markdown[m[4]:m[5]]) == anchor:
			start, level = m[0], depth
		}
	}
	return markdown[start:]
}

func anchorOf(heading string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}

// withText sets Text. In it, a link within the page needs a command too, because the text may be only one section.
func (e Entry) withText() Entry {
	page, _, _ := strings.Cut(e.Source, "#")
	text := strings.ReplaceAll(commentsPattern.ReplaceAllString(e.markdown, ""), "](#", "]("+path.Base(page)+"#")
	e.Text = strings.TrimSpace(plainLinks(page, text))
	return e
}

var embeddedPagePattern = regexp.MustCompile(`^docs/((?:guides|runbooks|reference)/[\w-]+)\.md(#.*)?$`)

// plainLinks replaces each link to another page with the command that prints it, or else with its path in the repository.
func plainLinks(source, markdown string) string {
	return linkPattern.ReplaceAllStringFunc(markdown, func(link string) string {
		parts := linkPattern.FindStringSubmatch(link)
		text, target := parts[1], path.Join(path.Dir(source), parts[2])
		page := embeddedPagePattern.FindStringSubmatch(target)
		switch {
		case strings.HasPrefix(parts[2], "#"):
			return text
		case strings.Contains(parts[2], "://"):
			target = parts[2]
		case page != nil:
			target = "`quorate explain " + page[1] + page[2] + "`"
		}
		return text + " (" + target + ")"
	})
}
