package architecture

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

var (
	fences   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codes    = regexp.MustCompile("`[^`\n]*`")
	links    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	headings = regexp.MustCompile(`(?m)^#{1,6} +(.+)$`)
	anchors  = regexp.MustCompile(`<a id="([^"]+)">`)
	linked   = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`)
)

// documents returns the text of every Markdown file by path, without fenced code blocks.
func documents(t *testing.T) map[string]string {
	t.Helper()
	root, found, skipped := os.DirFS("../../.."), map[string]string{}, []string{"bin", "dist", "testdata"}
	err := fs.WalkDir(root, ".", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && file != "." && (strings.HasPrefix(d.Name(), ".") || slices.Contains(skipped, d.Name())):
			return fs.SkipDir
		case d.IsDir() || path.Ext(file) != ".md":
			return nil
		}
		text, err := fs.ReadFile(root, file)
		found[file] = fences.ReplaceAllString(string(text), "")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// places returns a document's explicit anchors, and those that GitHub generates from its headings.
func places(text string) map[string]bool {
	found := map[string]bool{"": true}
	for _, heading := range headings.FindAllStringSubmatch(text, -1) {
		slug := strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case r == '-', r == '_', unicode.IsLetter(r), unicode.IsDigit(r):
				return unicode.ToLower(r)
			}
			return -1
		}, linked.ReplaceAllString(strings.TrimSpace(heading[1]), "$1"))
		found[slug] = true
	}
	for _, anchor := range anchors.FindAllStringSubmatch(text, -1) {
		found[anchor[1]] = true
	}
	return found
}

func misled(documents map[string]string, file string, there func(string) bool) []string {
	var found []string
	for _, link := range links.FindAllStringSubmatch(codes.ReplaceAllString(documents[file], ""), -1) {
		target, place, _ := strings.Cut(link[1], "#")
		if strings.Contains(target, ":") {
			continue // an external link
		}
		to := file
		if target != "" {
			to = path.Join(path.Dir(file), target)
		}
		text, isDocument := documents[to]
		if there(to) && (!isDocument || places(text)[place]) {
			continue
		}
		found = append(found, link[1])
	}
	return found
}

func inRepository(file string) bool {
	_, err := os.Stat("../../../" + file)
	return err == nil
}

func TestLinksLeadSomewhere(t *testing.T) {
	all := documents(t)
	for file := range all {
		for _, link := range misled(all, file, inRepository) {
			t.Errorf("%s: broken link %s", file, link)
		}
	}
	example := map[string]string{
		"a.md": "[x](b/c.md#one-two) [x](#no) [x](b/none.md) [x](https://example.com) `[x](code)`", "b/c.md": "## One, `two`\n",
	}
	got := misled(example, "a.md", func(file string) bool { return example[file] != "" })
	if !slices.Equal(got, []string{"#no", "b/none.md"}) {
		t.Errorf("broken links: %v", got)
	}
}

func TestGuidesAreListed(t *testing.T) {
	all := documents(t)
	for file := range all {
		if path.Dir(file) == "docs/guides" && !strings.Contains(all["README.md"], "]("+file+")") {
			t.Errorf("the README does not list %s", file)
		}
	}
}

func TestRefusalsAreExplained(t *testing.T) {
	root := os.DirFS("../../..")
	page, err := fs.ReadFile(root, "docs/reference/refusals.md")
	if err != nil {
		t.Fatal(err)
	}
	files, err := fs.Glob(root, "planner/*.go")
	if err != nil {
		t.Fatal(err)
	}
	code, count := regexp.MustCompile(`(?:Code: +|const code\w+ = )"([a-z-]+)"`), 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") || strings.HasPrefix(file, "planner/stale") {
			continue // these codes describe drift of a saved plan
		}
		text, err := fs.ReadFile(root, file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range code.FindAllStringSubmatch(string(text), -1) {
			count++
			if !strings.Contains(string(page), "`"+match[1]) {
				t.Errorf("docs/reference/refusals.md does not explain %s (%s)", match[1], file)
			}
		}
	}
	if count < 50 {
		t.Errorf("only %d refusals were found", count)
	}
}
