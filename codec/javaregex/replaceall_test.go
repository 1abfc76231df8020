package javaregex

import "testing"

func TestReplaceAll(t *testing.T) {
	for pattern, want := range map[string]string{`_(.)`: "é<b><c>", `(?<=_)(.)`: "é_<b>_<c>", `^(.)`: "<é>_b_c",
		`(x)`: "é_b_c"} {
		if got, err := MustCompile(pattern).ReplaceAll("é_b_c", "<$1>"); got != want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", pattern, got, err, want)
		}
	}
}
