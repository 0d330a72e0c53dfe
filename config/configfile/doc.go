// Package configfile loads and validates oncegate's configuration, and returns it as a
// [config.Config]. Only the commands and the installers need it.
//
// Start with [Load] in load.go. It decodes the file into the spec types of file.go, and compile.go
// turns those into the model. route.go does that for one route, and check.go looks for settings
// that conflict.
//
// # Loading
//
// [Load] reads the YAML file and applies environment variables and flags to its top level. A
// route inherits the settings that it omits from its preset, then from the top level, and
// then from the defaults. Load returns either a Config or a list of errors, each with its
// file, line and setting.
//
// Every error belongs to a [Section], and to a route if it is about one. A command tells Load
// which sections it needs. It is not stopped by an error in another section, so a missing
// secret stops neither the site's pages nor an operator's command.
//
// A [Watcher] loads a new Config whenever the files change.
//
// # Variables and secrets
//
// ${NAME} in a value is replaced by an environment variable, or by a variable from the
// --env-file. Inside a URL, the value is escaped. An unset or empty variable is an error, so
// that a forgotten variable cannot disable a check.
//
// A secret can be written as file:/path to read it from a file. Errors, warnings and a
// printed Config never contain secrets.
//
// # Adding a setting
//
// Add a field to [config.Policy], and read it from the [config.Route]. Decoding, inheritance and
// validation follow from the field's tags:
//
//	yaml:"lease"      the setting's name
//	in:"top route"    where it is allowed: top, route, queue or scope; everywhere by default
//	default:"30s"     its default, for a field of Policy or of the top level
//	range:"1s 10m"    its lowest and highest value
//	oneof:"a b"       its allowed values
//	section:"store"   its [Section]; by default SectionServer, or SectionRoutes on a route
//
// A setting for routes alone is a field of Policy with the tag in:"route". If a value must be
// compiled before use, or belongs only to the top level, add it to a spec type in file.go
// instead. The same tags apply there. If the setting is allowed at the top level, also add its
// variable to environment.go.
//
// The field's comment is published in docs/reference/configuration.md and the JSON Schema.
// List enum values as "- value: meaning", and end the comment with a "Default:" line
// (optional) and an "Example:" line that contains a YAML value. Then run:
//
//	go test ./config/configfile -update
package configfile
