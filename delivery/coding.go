package delivery

import (
	"strings"

	"oncegate/delivery/phpvars"
)

// Codings returns the compression codings listed in Content-Encoding, in order and in lower
// case. It ignores other values, such as "identity" and "UTF-8".
//
// Callers must read the body the same way as the app does. A crafted body can be one valid
// form as sent, and a different valid form after decompression.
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
