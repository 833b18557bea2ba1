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
	codeFencePattern  = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	inlineCodePattern = regexp.MustCompile("`[^`\n]*`")
	linkTargetPattern = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	headingPattern    = regexp.MustCompile(`(?m)^#{1,6} +(.+)$`)
	htmlAnchorPattern = regexp.MustCompile(`<a id="([^"]+)">`)
	linkTextPattern   = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`)
)

// readMarkdownFiles returns the text of every Markdown file by path, without fenced code blocks.
func readMarkdownFiles(t *testing.T) map[string]string {
	t.Helper()
	root, found, skipped := repoFS{}, map[string]string{}, []string{"bin", "dist", "testdata"}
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
		found[file] = codeFencePattern.ReplaceAllString(string(text), "")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// markdownAnchors returns a document's explicit anchors, and those that GitHub generates from its headings.
func markdownAnchors(text string) map[string]bool {
	found := map[string]bool{"": true}
	for _, heading := range headingPattern.FindAllStringSubmatch(text, -1) {
		slug := strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case r == '-', r == '_', unicode.IsLetter(r), unicode.IsDigit(r):
				return unicode.ToLower(r)
			}
			return -1
		}, linkTextPattern.ReplaceAllString(strings.TrimSpace(heading[1]), "$1"))
		found[slug] = true
	}
	for _, anchor := range htmlAnchorPattern.FindAllStringSubmatch(text, -1) {
		found[anchor[1]] = true
	}
	return found
}

func findBrokenLinks(documents map[string]string, file string, exists func(string) bool) []string {
	var found []string
	for _, link := range linkTargetPattern.FindAllStringSubmatch(inlineCodePattern.ReplaceAllString(documents[file], ""), -1) {
		target, anchor, _ := strings.Cut(link[1], "#")
		if strings.Contains(target, ":") {
			continue // an external link
		}
		to := file
		if target != "" {
			to = path.Join(path.Dir(file), target)
		}
		text, isDocument := documents[to]
		if exists(to) && (!isDocument || markdownAnchors(text)[anchor]) {
			continue
		}
		found = append(found, link[1])
	}
	return found
}

func existsInRepo(file string) bool {
	_, err := os.Stat("../../../" + file)
	return err == nil
}

func TestMarkdownLinksResolve(t *testing.T) {
	all := readMarkdownFiles(t)
	for file := range all {
		for _, link := range findBrokenLinks(all, file, existsInRepo) {
			t.Errorf("%s: broken link %s", file, link)
		}
	}
	example := map[string]string{
		"a.md": "[x](b/c.md#one-two) [x](#no) [x](b/none.md) [x](https://example.com) `[x](code)`", "b/c.md": "## One, `two`\n",
	}
	got := findBrokenLinks(example, "a.md", func(file string) bool { return example[file] != "" })
	if !slices.Equal(got, []string{"#no", "b/none.md"}) {
		t.Errorf("broken links: %v", got)
	}
}

// Messages name pages as `quorate explain guides/gitops#set-up`, and comments by their path.
func TestSourceNamesExistingPages(t *testing.T) {
	all, count := readMarkdownFiles(t), 0
	reference := regexp.MustCompile(`(?:quorate explain |[ (]docs/)((?:guides|runbooks|reference|decisions)/[\w-]+)(?:\.md)?(?:#([\w-]+))?`)
	err := fs.WalkDir(repoFS{}, ".", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "bin", "dist", "testdata"}, d.Name()):
			return fs.SkipDir
		case d.IsDir() || !slices.Contains([]string{".go", ".py", ".yaml", ".sh", ".tf"}, path.Ext(file)):
			return nil
		}
		for _, match := range reference.FindAllStringSubmatch(mustReadRepoFile(t, file), -1) {
			count++
			if text, exists := all["docs/"+match[1]+".md"]; !exists || !markdownAnchors(text)[match[2]] {
				t.Errorf("%s: the manual has no %s", file, match[0])
			}
		}
		return nil
	})
	if err != nil || count == 0 {
		t.Fatal(count, err)
	}
}

func TestIndexesListAllPages(t *testing.T) {
	all := readMarkdownFiles(t)
	for file := range all {
		dir, link := path.Dir(file), strings.TrimPrefix(file, "docs/")+")"
		if (dir == "docs/guides" || dir == "docs/reference") && !strings.Contains(all["docs/README.md"], "]("+link) {
			t.Errorf("docs/README.md does not list %s", file)
		}
		// Two links lead from the README to every runbook.
		if dir == "docs/runbooks" && !strings.Contains(all["docs/guides/troubleshooting.md"], "](../"+link) {
			t.Errorf("the troubleshooting page does not list %s", file)
		}
	}
}

func TestRefusalCodesAreDocumented(t *testing.T) {
	root := repoFS{}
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
		if strings.HasSuffix(file, "_test.go") || strings.HasPrefix(file, "planner/saved_drift") {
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
