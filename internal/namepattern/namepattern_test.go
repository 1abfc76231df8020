package namepattern

import "testing"

func TestMatch(t *testing.T) {
	for _, row := range []struct {
		pattern, name string
		want          bool
	}{
		{"*", "team/orders", true},
		{"team/*", "team/eu/orders", true},
		{"team?orders", "team/orders", true},
		{"orders-[ab]", "orders-b", true},
		{"orders[1]", "orders[1]", true},
		{"orders[", "orders[", true},
		{"orders[", "orders", false},
		{"orders-*", "old-orders-1", false},
		{"", "orders", false},
	} {
		if got := Match(row.pattern, row.name); got != row.want {
			t.Errorf("Match(%q, %q) = %v", row.pattern, row.name, got)
		}
	}
}

func TestCheck(t *testing.T) {
	if Check("orders-*") != nil || Check("orders-[") == nil {
		t.Error("only the second pattern is malformed")
	}
}
