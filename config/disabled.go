package config

// Disabled describes the parts of a configuration that [Load] left out because of errors. See
// [ForPages].
type Disabled struct {
	// Routes and Queues have only the fields that are needed to recognize their requests.
	Routes []*Route
	Queues []*Queue
	// Store is not nil if the store must not be opened.
	Store error
	// Errors has the first error of each disabled route or queue, by name. The key "" has the
	// first error in any other setting. The messages contain no secrets.
	Errors map[string]string

	// Cause contains all errors of the configuration.
	Cause error
}

// Has reports whether r, a route or a queue, is disabled.
func (d *Disabled) Has(r *Route) bool { return d.Errors[r.Name] != "" }
