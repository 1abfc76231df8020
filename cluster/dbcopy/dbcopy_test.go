package dbcopy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// addresses maps a URL to its JDBC URL, user and password; "" for an error.
var addresses = map[string]string{
	"postgres://app:a%2Fb@c+@db/shop?connect_timeout=3":  "jdbc:postgresql://db:5432/shop?connectTimeout=3 app a/b@c+",
	"jdbc:postgresql://a,[::1]:7/s?user=u&password=x+y@": "jdbc:postgresql://a:5432,[::1]:7/s u x y@",
	"mariadb://app:${file:/etc/s:pw}@db/shop":            "jdbc:mariadb://db:3306/shop app ${file:/etc/s:pw}",
	"sqlite:///var/shop.db":                              "jdbc:sqlite:/var/shop.db  ",

	"sqlite::memory:": "", "oracle://db/shop": "", "mysql://db": "", "mysql://db/shop;password=x": "",
	"mysql://app:12/3@db/shop": "", "mysql://app:1/2?3@db/shop": "", "mysql://app:100%@db/shop": "",
}

func TestAddresses(t *testing.T) {
	for text, want := range addresses {
		got := ""
		if a, err := parseAddress(text); err == nil {
			got = a.jdbcURL() + " " + a.user + " " + a.password
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

// FuzzAddress checks that a repeated request recognizes the URL that the first one has stored.
func FuzzAddress(f *testing.F) {
	for text := range addresses {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		a, err := parseAddress(text)
		if a.parameters = nil; err != nil || a.kind == sqlite || a.kind == iceberg {
			return
		}
		if b, err := parseAddress(a.jdbcURL()); err != nil || b.place() != a.place() {
			t.Errorf("%s became %s: %v", a.place(), b.place(), err)
		}
	})
}

func TestRequests(t *testing.T) {
	for _, c := range []struct{ name, source, want string }{
		{"a", "mysql://db/shop?useSSL=true&sslMode=REQUIRED", "<nil>"},
		{"a", "mysql://db/shop?useSSL=true", "<nil>"},
		{"a", "mariadb://other@127.0.0.1:3306/reports", "the same database"},
		{"a", "sqlite:shop.db", "no log"},
		{"a.b", "mysql://db/shop", "The name"},
	} {
		r := cluster.CopyRequest{Name: c.name, Source: c.source, Target: "mysql://localhost/reports"}
		if got := fmt.Sprint(newPlanning(nil, r, nil).parse()); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestChooseTables(t *testing.T) {
	all := []table{{Schema: "a", Name: "log", Problem: &tablecopy.Problem{Message: "no key"}},
		{Schema: "a", Name: "t"}, {Schema: "a", Name: "u"}, {Schema: "b", Name: "t"}}
	for _, c := range []struct {
		name, tables string
		stored       config
		want         string
	}{
		{"all", "", nil, `+ -a\.log ` + joinedNames},
		{"distinct names", "u b.t", nil, `+a\.u,b\.t - ` + plainName},
		{"equal names", "a.t b.t", nil, `+a\.t,b\.t - ` + joinedNames},
		{"an added table", "u", config{includeSetting: exactly("a.t")}, `+a\.t,a\.u -`},
		{"a list does not narrow a copy of all", "u", config{}, `+ -a\.log`},
		{"ambiguous", "t", nil, "Write a.t or b.t"},
		{"unknown", "U", nil, "There is no table U"},
		{"named without a key", "log u", nil, "no key"},
	} {
		p := newPlanning(nil, cluster.CopyRequest{Tables: strings.Fields(c.tables)}, nil)
		p.from.kind, p.to.kind, p.source, p.sink = postgres, mysql, config{}, config{}
		if c.stored != nil {
			p.exists, p.source = true, c.stored
		}
		p.chooseTables(all)
		got := fmt.Sprintf("+%s -%s %s %v", p.source[includeSetting], p.source[excludeSetting], p.sink[formatSetting],
			p.plan.Problems)
		if !strings.Contains(strings.ReplaceAll(got, exactly(""), ""), c.want) {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestRegistryLoginStaysInTheWorker(t *testing.T) {
	props := config{"value.converter": avroConverter, "value.converter.schema.registry.url": "http://u:pw@registry"}
	p := &planning{Copier: &Copier{Plugins: &plugins.Catalog{Props: props}}, source: config{}, sink: config{}}
	p.setConverters()
	if got := fmt.Sprint(p.source, p.sink); strings.Contains(got, "value.converter") || strings.Contains(got, "pw@") {
		t.Errorf("the connectors do not inherit the converter: %s", got)
	}
}
