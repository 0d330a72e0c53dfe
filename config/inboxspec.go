package config

import (
	"time"

	"go.yaml.in/yaml/v3"

	"oncegate/internal/strictyaml"
	"oncegate/provider"
)

// inboxSpec is what a route says about its inbox.
type inboxSpec struct {
	// What the sender is answered once its event is stored, and for each duplicate: status, header, body. Without it the preset's, else 200 and no body.
	Accept *provider.Acknowledgement `yaml:"accept"`
	// arrival: an event that was acknowledged before another of its object came is done before that one begins. The object is the first that `turn` names.
	Order *string `yaml:"order"`
	// How long after its first failure an event holds back the others of its object. The default is 1h.
	StuckFor *time.Duration `yaml:"stuck_for"`
	// How many events one replica delivers at a time. The default is 4.
	Concurrency *int `yaml:"concurrency"`
	// How many one replica begins at most, as in 10/s, 600/m or 100/h. Without it, no limit.
	Rate *string `yaml:"rate"`
	// The pauses after failures, of which the last is repeated; or {first: 10s, factor: 2, max: 1h}. Each is up to a tenth longer, at random; the app's Retry-After makes one longer, up to 1h. The default is [10s, 30s, 2m, 10m, 30m, 1h].
	Schedule yaml.Node `yaml:"schedule"`
	// A failure so long after the first makes the event dead; or {time: 72h, tries: 20}, whichever comes first. What never reached the app is no failure. The default is 72h.
	GivesUpAfter yaml.Node `yaml:"gives_up_after"`
	// The only answers after which an event is tried again, as in [5xx, 429]. Without it, all.
	RetryOn []string `yaml:"retry_on"`
	// Answers that make an event dead at once, as in [410, 422].
	GiveUpOn []string `yaml:"give_up_on"`
	// How much may wait, dead events included, until senders get 503. The default is {count: 1000000, bytes: 4GiB}.
	Backlog backlogSpec `yaml:"backlog"`
	// false: the app does not mind the age of a signature. It must be said where that can't be made anew.
	AppChecksTime *bool `yaml:"app_checks_time"`
}

type backlogSpec struct {
	Count *int             `yaml:"count"`
	Bytes *strictyaml.Size `yaml:"bytes"`
}

type exponentialSpec struct {
	First  *time.Duration `yaml:"first"`
	Factor *float64       `yaml:"factor"`
	Max    *time.Duration `yaml:"max"`
}

type givesUpSpec struct {
	Time  *time.Duration `yaml:"time"`
	Tries *int           `yaml:"tries"`
}
