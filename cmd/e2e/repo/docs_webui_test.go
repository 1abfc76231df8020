package repo

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// TestDocsLinksOfWebUI checks that the web UI links to pages and headings that exist.
func TestDocsLinksOfWebUI(t *testing.T) {
	source, err := os.ReadFile("restapi/web/common/docs.js")
	if err != nil {
		t.Fatal(err)
	}
	links := regexp.MustCompile(`"(docs/[^"#]+)#?([^"]*)"`).FindAllStringSubmatch(string(source), -1)
	if len(links) == 0 {
		t.Fatal("no links were found")
	}
	for _, link := range links {
		page, err := os.ReadFile(link[1])
		if err != nil {
			t.Error(err)
		} else if link[2] != "" && !slices.Contains(headings(string(page)), link[2]) {
			t.Errorf("%s has no heading %s", link[1], link[2])
		}
	}
}
