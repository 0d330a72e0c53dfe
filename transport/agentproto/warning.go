package agentproto

// A Warning is a code that explains why a working PHP agent detects fewer effects than usual.
type Warning string

// Warnings that the PHP agent reports.
const (
	WarnTracingJIT       Warning = "tracing_jit"
	WarnDisabledFunction Warning = "disabled_function"
)

// Explain describes the problem and its fix. Both are empty if w is empty or unknown.
func (w Warning) Explain() (problem, fix string) {
	switch w {
	case WarnTracingJIT:
		return "under PHP's tracing JIT, the agent does not detect curl's functions or the File facade, so a failed event can repeat those calls",
			"set opcache.jit=function in php.ini, remove any other value of that setting, and reload PHP"
	case WarnDisabledFunction:
		return "PHP's disable_functions hides some calls of curl's functions from the agent, so a failed event can repeat them",
			"allow curl_getinfo, get_declared_classes, get_declared_traits and get_defined_functions, and reload PHP"
	}
	return "", ""
}
