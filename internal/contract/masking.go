package contract

// PublicSettings is a built-in connector that reads settings outside its definition. Users below editor see the value
// of such a setting only if the connector vouches for it.
type PublicSettings interface {
	// IsPublicSetting reports whether a setting never holds a secret.
	IsPublicSetting(name string) bool
}

// PublicOffsets is a built-in source connector that knows its offsets. Users below editor see only the members that it
// lists, also if a jar of the same class runs in its place.
type PublicOffsets interface {
	// PublicOffsetMembers returns the members that never hold a value or key of a record, in any encoding.
	PublicOffsetMembers() []string
}
