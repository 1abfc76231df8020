package jsonschema

import "github.com/troupeio/troupe/codec/javatext"

// The text of a schema is its identity in a registry: another order of its members is another version. In Java the
// order is that of hash maps. Each function here takes names in the order of insertion.

// grownOrder returns the order of a HashMap that was created without a capacity.
func grownOrder(names []string) []string {
	return javatext.HashOrder(names, javatext.GrownBuckets(len(names)))
}

// copiedOrder returns the order of a copy of such a map.
func copiedOrder(names []string) []string {
	return javatext.HashOrder(grownOrder(names), javatext.CopiedBuckets(len(names)))
}

// sizedOrder returns the order of a HashMap that was created with the number of names as its capacity.
func sizedOrder(names []string) []string {
	buckets := 1
	for 3*buckets < 4*len(names) {
		buckets *= 2
	}
	return javatext.HashOrder(names, buckets)
}
