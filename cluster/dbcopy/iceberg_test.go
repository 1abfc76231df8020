package dbcopy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster"
)

func TestCatalogAddresses(t *testing.T) {
	for target, want := range map[string]string{
		"iceberg+http://lake:8181/":                       "my_shop map[uri:http://lake:8181]",
		"iceberg+https://id:a%2Fb@lake/a/b?namespace=x.y": "x.y map[credential:id:a/b uri:https://lake/a/b]",
		"iceberg+https://:${env:T}@lake?warehouse=s3://w": "map[token:${env:T} uri:https://lake warehouse:s3://w]",
		"iceberg+https://id:12/3@lake":                    "must have the form",
		"iceberg://lake":                                  "iceberg+https://",
	} {
		p := newPlanning(nil, cluster.CopyRequest{Name: "my-shop", Source: "mysql://db/shop", Target: target}, nil)
		err := p.parse()
		if p.sink = (config{}); err == nil {
			p.setCatalog()
		}
		got := strings.ReplaceAll(fmt.Sprintln(p.namespace(), p.sink, err), catalogPrefix, "")
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", target, got, want)
		}
	}
}
