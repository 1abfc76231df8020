package connectors

import (
	"context"
	"slices"
	"testing"
)

func TestDeny(t *testing.T) {
	const source, mask, jar = "a.b.FileSourceConnector", "a.b.Mask$Value", "x.y.JarSinkConnector"
	names := map[string][]string{source: {source, "FileSourceConnector", " FileSource "}, mask: {mask},
		jar: {jar, "JarSink"}, "a.b.JsonConverter": {"Json"}}
	for pattern, want := range map[string][]string{
		source: {source}, "FileSource": {source}, "FileSourceConnector": {source}, "*Source": {source},
		mask: {mask}, "Mask": {mask}, "a.b.Mask": {mask}, "Mask$Value": {mask},
		"JarSink": {jar}, "x.*": {jar}, "Json": {"a.b.JsonConverter"}, "*Connector": {source, jar}, "FileSorce": nil,
	} {
		r, err := NewRegistry([]Plugin{{Class: source, Kind: SourceKind}, {Class: mask, Kind: TransformationKind},
			{Class: "a.b.JsonConverter", Kind: ConverterKind}})
		if err != nil {
			t.Fatal(err)
		}
		r.Extend(func(context.Context) []Plugin {
			return []Plugin{{Class: jar, Kind: SinkKind, Location: "/jars"},
				{Class: source, Kind: SourceKind, Version: "2", Location: "/jars"}}
		})
		if unmatched := r.Deny(t.Context(), []string{pattern}); (len(unmatched) > 0) != (want == nil) {
			t.Errorf("%s: unmatched are %v", pattern, unmatched)
		}
		r.Await(t.Context())
		for class, aliases := range names {
			denied := slices.Contains(want, class)
			if slices.ContainsFunc(r.All(), func(p *Plugin) bool { return p.Class == class }) == denied {
				t.Errorf("%s: the list is wrong about %s", pattern, class)
			}
			for _, name := range aliases {
				for _, c := range []Choice{{Name: name}, {Name: name, Jar: true}} {
					if _, ok := r.Choose(c); ok == denied || (r.Denied(c) != nil) != denied {
						t.Errorf("%s: %+v is found: %t, denied: %v", pattern, c, ok, r.Denied(c))
					}
				}
			}
		}
	}
}
