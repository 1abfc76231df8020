package stats

import "testing"

func TestStoredAccount(t *testing.T) {
	want := Account{Since: 1766476800000, In: 10, Filtered: 1, Failed: 2, Acknowledged: 7}
	text := `{"since":1766476800000,"in":10,"filtered":1,"failed":2,"acknowledged":7}`
	if got, ok := ParseAccount([]byte(text)); !ok || got != want || string(want.Text()) != text {
		t.Errorf("%s is read as %+v, and written as %s", text, got, want.Text())
	}
	for _, bad := range []string{"", "{}", "null", "7", `{"since":"x"}`} {
		if a, ok := ParseAccount([]byte(bad)); ok || a != (Account{}) {
			t.Errorf("%q is taken for the account %+v", bad, a)
		}
	}
}

func TestFilterOf(t *testing.T) {
	of := func(key, value string) uint32 {
		config := map[string]string{"transforms": "t", "transforms.t.type": "Filter", "topics": "in"}
		config[key] = value
		return FilterOf(config)
	}
	const stored = 2395081739
	if got := of("tasks.max", "2"); got != stored {
		t.Errorf("the checksum is %d, but stored accounts have %d", got, uint32(stored))
	}
	for _, key := range []string{"transforms.t.negate", "predicates.p.name", "value.converter", "topics"} {
		if of(key, "x") == stored {
			t.Errorf("the checksum ignores %s", key)
		}
	}
	if got := of("transforms", " "); got != 0 {
		t.Errorf("without transforms the checksum is %d", got)
	}
}
