package configfile

import (
	"slices"

	"oncegate/config"
)

// driverForScheme returns the driver that a URL's scheme selects, and the spelling of the
// scheme that the driver expects.
func driverForScheme(scheme string) (d config.StoreDriver, standard string, found bool) {
	for _, d := range config.StoreDrivers {
		if slices.Contains(d.Schemes, scheme) {
			return d, scheme, true
		}
		if standard, ok := d.Aliases[scheme]; ok {
			return d, standard, true
		}
	}
	return config.StoreDriver{}, "", false
}
