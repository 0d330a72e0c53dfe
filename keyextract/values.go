package keyextract

// A Kind is the type of a Value.
type Kind uint8

// The kinds of Value. The zero Kind means that the value is absent.
const (
	Text   Kind = iota + 1 // a JSON string, or text from any other source
	Number                 // a JSON number; its Text is the literal token
	Bool                   // a JSON boolean; its Text is "true" or "false"

	// container is a JSON object or array, an XML element with children, or a PHP array
	// field. It is present but has no text.
	container
)

// A Value is a value selected from a delivery.
type Value struct {
	Kind Kind
	Text string
}

// Values is the result of [Rules.Extract].
type Values struct {
	// Keys lists the distinct event keys in order of first occurrence. There is only one
	// unless the delivery is a batch.
	Keys []string
	// Sums[i] is the hash of the first batch item whose key is Keys[i]. Sums is nil if the
	// delivery is not a batch. Conflicting reports whether two items have the same key but
	// different content.
	Sums        [][32]byte
	Conflicting bool
	// Items maps each batch item to the index of its key in Keys. It is nil if the delivery
	// is not a batch.
	Items []int
	// SecondaryKey is the value extracted by Spec.SecondaryKey. It is empty if that rule is
	// not set, or if all of its values are optional and absent.
	SecondaryKey string
	// Tags are sorted "name=value" strings; those that had no value are left
	// out.
	Tags []string
	// ItemTags[i] are the tags of the event Keys[i]. ItemTags is nil if Tags applies to all events.
	ItemTags [][]string
}
