package config

import (
	"time"

	"oncegate/keyextract"
)

// objectSpec is what a file says about one kind of object.
type objectSpec struct {
	// How long a delivery or a page waits for its turn: up to 10m. The default is 3s.
	Wait *time.Duration `yaml:"wait"`
	// What becomes of a delivery after that: forward (the default: it runs beside the other, and is counted), or refuse (503, so that its sender comes again). A page always goes on, and an event in an inbox is tried again.
	AfterWait *string `yaml:"after_wait"`
}

// turnSpec is a rule that names an object.
type turnSpec struct {
	// The rule is for requests of which this holds; in a batch, for such items. Without it, for all.
	When *keyextract.Condition `yaml:"when"`
	// The kind of object: a name, whose settings may stand under `objects`. Without it, the route's scope, or its name where the scope has other characters than a name may.
	Of *string `yaml:"of"`
	// Which one it is. A number is the same as its text, and {const: all} makes one object of all. Where a part is missing, the next rule is tried. Required.
	Key []keyextract.Part `yaml:"key"`
	// Go on to the next rule, so that the request takes several turns: at most 16.
	Also bool `yaml:"also"`
}

// delaySpec is a rule that holds events back.
type delaySpec struct {
	// The rule is for events of which this holds. Without it, for all.
	When *keyextract.Condition `yaml:"when"`
	// How long after its first arrival the event is sent to the app at the earliest. Required.
	For *time.Duration `yaml:"for"`
}

// newestSpec says how the events of an object are compared.
type newestSpec struct {
	// What grows with each change of the object: an instant (RFC 3339 and the like) or a decimal number. Required.
	Value *keyextract.Part `yaml:"value"`
	// Only events whose first object is of this kind are compared. Without it, all that have an object.
	Of *string `yaml:"of"`
	// Where the event's type stands; {const: all} where there is but one. Without it, the tag named type, topic or event.
	Type *keyextract.Part `yaml:"type"`
	// Types that carry the object's whole state. They are compared with each other, and no others at all. Without it each type is compared with itself.
	Among []string `yaml:"among"`
	// The zone of dates that name none: UTC, +02:00, Europe/Amsterdam. Without it such dates are not compared, and counted.
	Zone *string `yaml:"zone"`
	// What becomes of an older event: forward (the default: with Oncegate-Older: true); hold until an operator decides; or, with `among`, discard (answered 200, and never sent).
	Older *string `yaml:"older"`
}

// pageSpec is a page of the app that takes turns with deliveries.
type pageSpec struct {
	// The page's path; /index.php before it and / after it make no difference. Required, unless path_matches stands in its place.
	Path *string `yaml:"path"`
	// A regular expression (RE2) that the path matches, anchored only where it says so.
	PathMatches *string `yaml:"path_matches"`
	// The methods that take a turn. The default is GET.
	Methods []string `yaml:"methods"`
	// Which object the page is about, by its path, query or headers. Required.
	Turn []turnSpec `yaml:"turn"`
}
