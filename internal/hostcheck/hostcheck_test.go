package hostcheck

import "testing"

func TestAllows(t *testing.T) {
	list := List{"Connect.example.com", "*.corp.example"}
	for header, want := range map[string]bool{
		"": true, "localhost": true, "LOCALHOST.:8083": true, "app.localhost:1": true,
		"127.0.0.1:8083": true, "10.1.2.3": true, "[::1]:8083": true, "[::1]": true,
		"connect.example.com": true, "connect.example.com.:443": true, "a.b.corp.example:80": true,
		"example.com": false, "corp.example": false, "mycorp.example": false, "xconnect.example.com": false,
		"connect.example.com.other.example": false, "localhost.other.example": false, "127.0.0.1.other.example": false,
	} {
		if got := list.Allows(header); got != want {
			t.Errorf("Allows(%q) = %t", header, got)
		}
	}
	if !(List{"*"}).Allows("other.example") {
		t.Error("* does not accept every name")
	}
}

func TestValidate(t *testing.T) {
	for entry, valid := range map[string]bool{
		"a.example": true, "*.example": true, "*": true, "my_service": true, "::1": true, "10.0.0.1": true,
		"": false, "http://a.example": false, "a.example:8083": false, "a.*.example": false, "*example": false,
	} {
		if err := (List{entry}).Validate(); (err == nil) != valid {
			t.Errorf("%q: %v", entry, err)
		}
	}
}
