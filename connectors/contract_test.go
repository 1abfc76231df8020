package connectors_test

import (
	"reflect"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/contract"
)

// TestContractHasOptionalMethods checks that a set of package contract has each method that this package calls. That
// package imports this one, so the compiler cannot check it.
func TestContractHasOptionalMethods(t *testing.T) {
	sets := []reflect.Type{reflect.TypeFor[contract.SourceTask](), reflect.TypeFor[contract.SinkTask](),
		reflect.TypeFor[contract.ReplayTask]()}
	for want := range reflect.TypeFor[connectors.OptionalMethods]().Methods() {
		found := false
		for _, set := range sets {
			got, ok := set.MethodByName(want.Name)
			found = found || ok && got.Type == want.Type
		}
		if !found {
			t.Errorf("no set of package contract has the method %s with the type %s", want.Name, want.Type)
		}
	}
}
