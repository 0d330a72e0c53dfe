package outcome

// Tags that mean something to operators' views, where a route makes them.
const (
	TagOrder       = "order"        // what the app calls the thing that was bought
	TagAmount      = "amount"       // in the currency's major unit: 19.99
	TagAmountMinor = "amount_minor" // in its minor unit: 1999
	TagCurrency    = "currency"     // ISO 4217, in any case
)

// Tag returns the value of the tag with this name; empty where there is none.
func Tag(tags []string, name string) string {
	for _, tag := range tags {
		if len(tag) > len(name) && tag[len(name)] == '=' && tag[:len(name)] == name {
			return tag[len(name)+1:]
		}
	}
	return ""
}
