package redact

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"
)

func classify(name string) Class {
	switch {
	case name == "pin":
		return Password
	case strings.HasPrefix(name, "driver."):
		return Undeclared
	}
	return Plain
}

func TestMaskShowsOnlySafeValues(t *testing.T) {
	m := &Mask{Classify: classify}
	for _, row := range [][3]string{
		{"topics", "a,b", "a,b"},
		{"pin", "1", "*"},
		{"driver.x", "1", "*"},
		{"driver.x", "${env:X}", "${env:X}"},
		{"api.token", "1", "*"},
		{"url", "https://h.example/hooks/T0/abc", "https://h.example/*"},
		{"url", "https://h:8443?code=abc", "https://h:8443?*"},
		{"url", "https://[::1]:1#abc", "https://[::1]:1#*"},
		{"url", "https://abc==@h/", "https://*@h/"},
		{"url", "https://h/webhook/abc@def/ghi", "https://*"},
		{"url", "postgres://u:pa/ss@db/shop", "postgres://*@db/*"},
		{"url", "http://a:9200, http://b:9200/", "http://a:9200, http://b:9200/"},
		{"url", "http://a/abc,http://b", "http://a/*"},
		{"url", "h.example/abc?next=http://b", "h.example/*"},
		{"url", "jdbc:sqlserver://db:1433;user=a@b;x=abc", "jdbc:sqlserver://db:1433;*"},
		{"servers", "mongodb://u:p@a:1,b:2/?x=abc", "mongodb://*@a:1,b:2/*"},
		{"file", "/var/data", "/var/data"},
		{"http.headers.additional", "Cookie:s=abc,def=1, X-A: b", "Cookie:*,*, X-A:*"},
		{"request.headers", `{"A":"abc"}`, "*"},
		{"http.header.Tenant", "abc", "*"},
		{"transforms.t.value.literal", "abc", "*"},
		{"transforms.t.headers", "a,b", "a,b"},
	} {
		want := strings.ReplaceAll(row[2], "*", Hidden)
		if got := m.Config(map[string]string{row[0]: row[1]})[row[0]]; got != want {
			t.Errorf("%s=%s: got %s, want %s", row[0], row[1], got, want)
		}
	}
	const hash = "column.mask.hash.v2.SHA-256.with.salt."
	got := m.Config(map[string]string{hash + "a b": "x", hash + "c": "y", "transforms.salt.type": "z"})
	if !maps.Equal(got, map[string]string{hash + Hidden: "x", hash + Hidden + ".2": "y", "transforms.salt.type": "z"}) {
		t.Errorf("salts: %v", got)
	}
}

func TestMaskTextsAndOffsets(t *testing.T) {
	m := &Mask{Classify: classify, OffsetMembers: []string{"lsn"}, Settings: map[string]string{
		"pin": "4711", "topics": "customers", "driver.x": "undeclared", "headers": "Cookie:id=chocolate",
		"http.url": "https://h/customers/webhook77?code=function1", "url": "jdbc:mysql://db/inventory"}}
	for text, want := range map[string]string{
		"4711 undeclared chocolate function1 /webhook77":    "* * * * /*",
		"customers in inventory":                            "customers in inventory",
		`Post "http://old/abc": refused`:                    `Post "http://old/*": refused`,
		"column.mask.hash.MD5.with.salt.old, topics":        "column.mask.hash.MD5.with.salt.*, topics",
		"at source offset {lsn=1} of {a=b}.":                "at source offset {lsn=1} of {a=b}.",
		"at source offset {lsn=1, k=x} of {y, lsn=z} of {}": "at source offset {lsn=1, *} of {}",
		"at source offset {k=shorten":                       "at source offset {*",
	} {
		if got := m.Text(text); got != strings.ReplaceAll(want, "*", Hidden) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	if got := m.Content("http://shop/item/1 4711"); got != "http://shop/item/1 "+Hidden {
		t.Errorf("a record: %s", got)
	}
	for offset, want := range map[string]string{"null": "null", "[1]": `"[hidden]"`,
		`{"id":7,"lsn":9007199254740993}`: `{"id":"[hidden]","lsn":9007199254740993}`} {
		if got := m.Offset(json.RawMessage(offset)); string(got) != want {
			t.Errorf("%s: got %s, want %s", offset, got, want)
		}
	}
}
