package configfile

import (
	"strings"

	"oncegate/config"
)

const maxChannels = 8

// channels parses the URLs in the notify setting. It records an error for each invalid URL,
// and returns the valid channels.
func (l *loader) channels() (channels []config.Channel) {
	if len(l.top.Notify) > maxChannels {
		l.errorf("notify", "has more than %d channels; remove some, or list several recipients in one email URL", maxChannels)
	}
	for i, text := range l.top.Notify {
		field := item("notify", i)
		c, err := config.ParseChannel(strings.TrimSpace(l.secret(field, text)))
		if err == nil {
			channels = append(channels, c)
		} else if !l.hasError(field) {
			l.errorf(field, "%s", err)
		}
	}
	return channels
}
