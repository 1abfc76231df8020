package document_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/internal/testrig/mongogolden"
)

type vector struct {
	Text, Relaxed, DefaultJSON, ExtendedJSON, SimplifiedJSON string
	BSON                                                     []byte
	Error                                                    bool
}

func TestRecordedForms(t *testing.T) {
	for _, v := range mongogolden.Read[vector](t, "json.jsonl") {
		d, err := document.Parse(v.Text)
		if (err != nil) != v.Error || !bytes.Equal(d, v.BSON) {
			t.Errorf("%s: got %x, %v, want %x", v.Text, d, err, v.BSON)
		}
		for form, want := range map[document.Form]string{document.Strict: v.DefaultJSON, document.Relaxed: v.Relaxed,
			document.Extended: v.ExtendedJSON, document.Simplified: v.SimplifiedJSON} {
			if got := form.Text(v.BSON); got != want && !v.Error {
				t.Errorf("%s in form %d: got %s, want %s", v.Text, form, got, want)
			}
		}
	}
}

func TestNestingIsLimited(t *testing.T) {
	for _, opening := range []string{"{a:", "[", "Date("} {
		if _, err := document.Parse(strings.Repeat(opening, 1<<20)); !errors.Is(err, document.ErrTooDeep) {
			t.Errorf("%s: %v", opening, err)
		}
	}
	d, err := document.Parse(strings.Repeat("{a:", document.MaxDepth) + "1" + strings.Repeat("}", document.MaxDepth))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := document.Check(document.Of("a", d)); !errors.Is(err, document.ErrTooDeep) {
		t.Errorf("BSON: %v", err)
	}
}

func FuzzParse(f *testing.F) {
	for _, v := range mongogolden.Read[vector](f, "json.jsonl") {
		f.Add(v.Text)
		f.Add(string(v.BSON))
	}
	f.Fuzz(func(t *testing.T, text string) {
		if d, err := document.Check([]byte(text)); err == nil {
			document.Relaxed.Text(d)
		}
		d, err := document.Parse(text)
		if err != nil || !utf8.ValidString(text) {
			return
		}
		if _, err := document.Check(d); err != nil {
			t.Fatal(err)
		}
		for _, form := range []document.Form{document.Extended, document.Strict | document.Compact} {
			written := form.Text(d)
			again, err := document.Parse(written)
			if !errors.Is(err, document.ErrTooDeep) && form.Text(again) != written { // wrappers add levels
				t.Errorf("%s is read as %s, %v", written, form.Text(again), err)
			}
		}
	})
}
