// Package config is the model of oncegate's configuration, after every default has been applied
// and every setting has been checked. It reads no files. Package configfile loads a configuration.
//
// Start with [Config] in config.go, which has the settings of the whole process. Then read [Route]
// in route.go, and the [Policy] that a route embeds. The other files each define one part, such as
// the [Store] or a [Queue].
//
// A Config is immutable, and may be used concurrently. To change the configuration, load a new
// Config and swap the pointer. A printed Config never contains secrets.
//
// The comments of the fields that have a yaml tag are published in the configuration reference.
// Package configfile explains how to add a setting.
package config
