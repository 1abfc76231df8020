package redact

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"testing"
)

func TestValue(t *testing.T) {
	text, err := os.ReadFile("testdata/values.json")
	if err != nil {
		t.Fatal(err)
	}
	var rows []struct {
		Key, Value, Want string
		Shown            string // by ForEditor, if it differs from Want
		Password         bool
	}
	if err := json.Unmarshal(text, &rows); err != nil || len(rows) == 0 {
		t.Fatalf("%d rows, %v", len(rows), err)
	}
	for _, row := range rows {
		got := Value(row.Key, row.Value, row.Password)
		if got != row.Want {
			t.Errorf("%s=%s\n got %s\nwant %s", row.Key, row.Value, got, row.Want)
		}
		shown := ForEditor(map[string]bool{row.Key: row.Password}).Value(row.Key, row.Value)
		if want := cmp.Or(row.Shown, row.Want); shown != want {
			t.Errorf("an editor sees %s=%s, want %s", row.Key, shown, want)
		}
		if again := Value(row.Key, got, row.Password); again != got {
			t.Errorf("masking %s again gives %s", got, again)
		}
		if IsMasked(got) != (got != row.Value) {
			t.Errorf("IsMasked(%q) is %v", got, IsMasked(got))
		}
	}
}

func TestConfigLeavesItsInputAlone(t *testing.T) {
	in := map[string]string{"pin": "1234", "topics": "orders"}
	got := Config(in, map[string]bool{"pin": true})
	if !maps.Equal(got, map[string]string{"pin": Hidden, "topics": "orders"}) || in["pin"] != "1234" {
		t.Errorf("got %v from %v", got, in)
	}
}

func TestRemove(t *testing.T) {
	secrets := Secrets(map[string]string{
		"db.password": "hunter2", "other.password": "hunter22", "short.password": "a", "token": "hidden",
		"url": "postgres://u:swordfish@db/x", "file.password": "${file:/a:b}", "topics": "orders",
	}, nil)
	got := Remove("a hunter22, hunter2, swordfish, [hidden], ${file:/a:b}, orders", secrets)
	if want := "a [hidden], [hidden], [hidden], [hidden], ${file:/a:b}, orders"; got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestPrintable(t *testing.T) {
	got := Printable("a\x1b[2J\a\r\n\u009b\u202e\x9bé")
	if want := "a\ufffd[2J\ufffd\ufffd\ufffd\ufffd\ufffd\ufffdé"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
