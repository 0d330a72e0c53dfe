package delivery

import (
	"strings"

	"oncegate/delivery/phpvars"
)

// Codings returns the compression codings listed in Content-Encoding, in order and in lower
// case. It ignores other values, such as "identity" and "UTF-8".
//
// If there are any, callers must decompress or reject the body instead of parsing its raw
// bytes. An attacker can craft a body that has one set of form fields as sent, and a
// different set after decompression.
func (d *Delivery) Codings() []string {
	var codings []string
	for word := range strings.SplitSeq(strings.Join(phpvars.HeaderLines(d.Header, "Content-Encoding"), ","), ",") {
		word = strings.ToLower(strings.Trim(word, " \t"))
		switch word {
		case "gzip", "x-gzip", "deflate", "br", "zstd", "compress", "x-compress", "dcb", "dcz", "exi", "pack200-gzip", // registered for HTTP
			"bzip2", "lz4", "lzma", "snappy", "xz": // unregistered, but used in practice
			codings = append(codings, word)
		}
	}
	return codings
}
