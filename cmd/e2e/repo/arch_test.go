package repo

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/troupeio/troupe/"

// floors is the import line: a package imports its own folder and those before it.
var floors = []string{"codec", "connectors", "actors", "cluster", "restapi", "cmd"}

// kafkaUsers create Kafka clients. The connectors among them take their options from internal/kafkaprops.
var kafkaUsers = []string{"actors", "cluster", "cmd/doctor", "cmd/dev", "internal/kafkaprops", "internal/kafkajob",
	"internal/recordbatch", "connectors/mirror", "connectors/iceberg/internal/takeover",
	"connectors/internal/cdc", "connectors/mysqlcdc", workerTest}

// homes are libraries that only the named packages import, so that they can be
// replaced.
var homes = map[string][]string{
	"github.com/asynkron/protoactor-go":        {"actors", "cluster", workerTest},
	"github.com/twmb/franz-go/pkg/kgo":         kafkaUsers,
	"github.com/twmb/franz-go/pkg/kfake":       {"cmd/dev/devbroker", workerTest},
	"github.com/hashicorp/memberlist":          {"cluster/membership", "cluster/clustertest"},
	"github.com/twmb/franz-go/pkg/sr":          {"codec/registry"},
	"github.com/go-mysql-org/go-mysql":         {"connectors/mysqlcdc"},
	"go.mongodb.org":                           {"connectors/mongodb"},
	"github.com/linkedin/goavro":               {"connectors/internal/format/avrofile", "internal/preview"},
	"github.com/parquet-go":                    {"connectors/internal/format/parquetfile"},
	"github.com/dlclark/regexp2":               {"codec/javaregex"},
	"github.com/google/cel-go":                 {"connectors/transforms/expr"},
	"github.com/coreos/go-oidc/v3":             {"restapi/sso"},
	"github.com/go-jose/go-jose/v4":            {"restapi/sso"},
	"github.com/aws":                           {"internal/awsauth", "internal/secretstore", s3Store},
	"github.com/spf13":                         {"cmd"},
	"github.com/prometheus":                    {"actors/telemetry"},
	"go.opentelemetry.io":                      {"actors/telemetry"},
	"github.com/santhosh-tekuri/jsonschema/v6": {"codec/jsonschema"},
	"github.com/bufbuild/protocompile":         {"codec/protobuf"},
	"google.golang.org/protobuf":               {"codec/protobuf"},
}

// walls lists, by folder, which of its packages another package may import. The inner key is the importer, and the
// names in the value are relative to the folder; "." is its root package. An importer without a row is not limited.
var walls = map[string]map[string]string{
	"actors": {
		"actors/supervise":  "pipeline kafkaclient",
		"actors/flow":       "pipeline",
		"actors/verify":     "pipeline kafkaclient",
		"actors/stats":      "pipeline kafkaclient supervise",
		"actors/deadletter": "pipeline kafkaclient supervise internal/typedjson",
		"actors/task":       "pipeline kafkaclient supervise lease flow stats",
		"actors/source":     "pipeline kafkaclient supervise lease flow stats deadletter task",
		"actors/sink":       "pipeline kafkaclient supervise lease flow stats deadletter task",
	},

	"cluster": {
		"cluster":             "store placement series",
		"cluster/assign":      "store placement",
		"cluster/plugins":     ". store placement",
		"cluster/status":      ". store placement plugins group",
		"cluster/decide":      "store placement assign group",
		"cluster/coordinator": ". store placement plugins status decide assign group txsupport",
		"cluster/herder":      ". store placement plugins status assign",
		"cluster/inspect":     ". store placement plugins herder series history diagnose",
		"cluster/dbcopy":      ". store plugins herder",
		"cluster/verifier":    ". store placement plugins herder",
		"cluster/peek":        ". store plugins",
		"cluster/mirrors":     ". store plugins herder",
		"cluster/history":     "store",
		"cluster/series":      "",
		"cluster/diagnose":    ".",
		"cluster/placement":   "",
		"restapi":             ". store workerconfig series auditlog",
		"cluster/auditlog":    "workerconfig",
	},
}

// withinWalls reports whether walls allows pkg to import dependency.
func withinWalls(pkg, dependency string) bool {
	folder, name, _ := strings.Cut(dependency, "/")
	allowed, limited := walls[folder][pkg]
	return !limited || slices.Contains(strings.Fields(allowed), cmp.Or(name, "."))
}

// testRigs holds the packages that only tests and benchmarks import. Any floor may import the rest of internal.
const testRigs = "internal/testrig"

// s3Store is the S3 client.
const s3Store = "connectors/internal/s3/store"

// workerTest runs a worker for the tests of connectors, so it is the one package in connectors that imports actors.
const workerTest = "connectors/connectortest/workertest"

// connectorFamilies are the folders of connectors that hold connectors.
var connectorFamilies = []string{"mirror",
	"file", "csv", "jsonlines", "jdbc", "probe", "pgcdc", "mysqlcdc", "s3", "search", "jar",
	"httpsink", "mongodb", "iceberg"}

// connectorOf returns the family that a package belongs to, or "". The file connectors' libraries belong to none.
func connectorOf(pkg string) string {
	parts := strings.Split(pkg, "/")
	if len(parts) < 2 || parts[0] != "connectors" || !slices.Contains(connectorFamilies, parts[1]) ||
		pkg == "connectors/file/textfile" {
		return ""
	}
	return parts[1]
}

// usesKit reports whether an import keeps connectors apart: below cmd, only a connector's own packages import it. And
// only tests use connectortest.
func usesKit(pkg, dependency string) bool {
	if strings.HasPrefix(dependency, "connectors/connectortest") {
		return pkg == workerTest || pkg == "connectors/file/faketask"
	}
	family := connectorOf(dependency)
	return family == "" || family == connectorOf(pkg) || floor(pkg) >= floor("cmd")
}

// databaseCode lists the prefixes of the database drivers, and of the packages that set them up.
var databaseCode = []string{"database/sql", "github.com/jackc/", "github.com/go-sql-driver/",
	"github.com/go-mysql-org/", "github.com/microsoft/go-mssqldb", "modernc.org/",
	module + "connectors/internal/database/"}

// bindsCDCToDatabase reports whether an import ties the shared change data capture code to one database.
func bindsCDCToDatabase(pkg, dependency string) bool {
	return strings.HasPrefix(pkg+"/", "connectors/internal/cdc/") &&
		slices.ContainsFunc(databaseCode, func(prefix string) bool { return strings.HasPrefix(dependency, prefix) })
}

// storeCode lists the prefixes of the packages that belong to one object store.
var storeCode = []string{"github.com/aws/", module + "internal/awsauth", module + "connectors/s3"}

// bindsObjectsToStore reports whether an import ties the shared code of object sinks to one store.
func bindsObjectsToStore(pkg, dependency string) bool {
	return strings.HasPrefix(pkg+"/", "connectors/internal/objects/") &&
		slices.ContainsFunc(storeCode, func(prefix string) bool { return strings.HasPrefix(dependency, prefix) })
}

func floor(pkg string) int {
	if strings.HasPrefix(pkg, "internal/") {
		return -1
	}
	top, _, _ := strings.Cut(pkg, "/")
	for i, f := range floors {
		if f == top {
			return i
		}
	}
	return len(floors) // main
}

// mayImport reports whether the import line allows pkg to import dependency. Every floor uses the packages of
// internal, so these import no more than codec and the root of connectors.
func mayImport(pkg, dependency string) bool {
	if pkg == workerTest {
		return floor(dependency) <= floor("actors")
	}
	if strings.HasPrefix(pkg, "internal/") {
		return dependency == "connectors" || floor(dependency) <= floor("codec")
	}
	return floor(dependency) <= floor(pkg)
}

// TestImportsPointOneWay holds the import line of CONTRIBUTING.md for all code that
// is not a test.
func TestImportsPointOneWay(t *testing.T) {
	n := 0
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (strings.HasPrefix(d.Name(), ".") && path != "." || d.Name() == "testdata" || path == testRigs ||
			path == "bench" || path == "docs" || path == "cmd/e2e") {
			return filepath.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		n++
		pkg := filepath.ToSlash(filepath.Dir(path))
		if pkg == "." {
			pkg = "main"
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		for _, imp := range f.Imports {
			name, _ := strconv.Unquote(imp.Path.Value)
			if bindsCDCToDatabase(pkg, name) {
				t.Errorf("%s imports %s; move that code to the database's connector", path, name)
			}
			if bindsObjectsToStore(pkg, name) {
				t.Errorf("%s imports %s; move that code to the store's connector", path, name)
			}
			if ours, ok := strings.CutPrefix(name, module); ok {
				if !mayImport(pkg, ours) {
					t.Errorf("%s imports %s, against the import line", path, ours)
				}
				if !usesKit(pkg, ours) {
					t.Errorf("%s imports %s; move the shared code to connectors/internal", path, ours)
				}
				if !withinWalls(pkg, ours) {
					t.Errorf("%s imports %s, which its row in walls does not allow", path, ours)
				}
				if strings.HasPrefix(ours, testRigs+"/") {
					t.Errorf("%s imports %s, which is for tests", path, ours)
				}
				continue
			}
			for lib, allowed := range homes {
				if name != lib && !strings.HasPrefix(name, lib+"/") {
					continue
				}
				ok := false
				for _, a := range allowed {
					ok = ok || pkg == a || strings.HasPrefix(pkg, a+"/")
				}
				if !ok {
					t.Errorf("%s imports %s, whose home is %v", path, name, allowed)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if n < 20 {
		t.Fatalf("only %d files were looked at", n)
	}
}

// maxMethods is the most methods that a type in actors, cluster or restapi may have.
const maxMethods = 50

// TestTypesStaySmall counts the methods of each type, including methods promoted from types of this module.
func TestTypesStaySmall(t *testing.T) {
	methods, embeds := make(map[string]int), make(map[string][]string) // by package name and type, as in herder.Herder
	for _, folder := range []string{"actors", "cluster", "restapi"} {
		err := filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err == nil {
				collectMethods(f, methods, embeds)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	var total func(name string) int
	total = func(name string) int {
		n := methods[name]
		for _, embedded := range embeds[name] {
			n += total(embedded)
		}
		return n
	}
	if total("herder.Herder") == 0 {
		t.Fatal("found no method of the herder")
	}
	for name := range methods {
		if n := total(name); n > maxMethods {
			t.Errorf("%s has %d methods; give some of its state an owner, to get to %d at most", name, n, maxMethods)
		}
	}
}

// collectMethods counts the methods that f declares, and lists the types that its structs embed.
func collectMethods(f *ast.File, methods map[string]int, embeds map[string][]string) {
	qualified := func(typ ast.Expr) string {
		name, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(typ), "*"), "[")
		if strings.Contains(name, ".") {
			return name
		}
		return f.Name.Name + "." + name
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv != nil {
				methods[qualified(n.Recv.List[0].Type)]++
			}
			return false
		case *ast.TypeSpec:
			if s, ok := n.Type.(*ast.StructType); ok {
				for _, field := range s.Fields.List {
					if field.Names == nil {
						embeds[qualified(n.Name)] = append(embeds[qualified(n.Name)], qualified(field.Type))
					}
				}
			}
		}
		return true
	})
}
