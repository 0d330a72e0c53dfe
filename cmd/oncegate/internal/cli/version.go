package cli

import (
	"runtime"
	"runtime/debug"
	"strings"
)

// release is set by the linker in release builds. If it is empty, the module version is
// used.
var release string

// A build describes the source and toolchain of this binary.
type build struct {
	Version  string
	Revision string
	Modified bool
	Go       string
	Platform string
}

// thisBuild returns the build information embedded in the binary.
func thisBuild() build {
	b := build{Version: "devel", Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}
	switch v := strings.TrimPrefix(info.Main.Version, "v"); {
	case release != "":
		b.Version = release
	case v != "" && v != "(devel)":
		b.Version = v
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			b.Revision = s.Value
		case "vcs.modified":
			b.Modified = s.Value == "true"
		}
	}
	return b
}

// String returns the line that --version prints.
func (b build) String() string {
	s := "oncegate " + b.Version
	if b.Revision != "" {
		s += " (" + b.Revision[:min(12, len(b.Revision))]
		if b.Modified {
			s += ", modified"
		}
		s += ")"
	}
	return s + " " + b.Go + " " + b.Platform
}
