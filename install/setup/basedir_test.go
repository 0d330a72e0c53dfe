package setup

import "testing"

func TestCheckBasedir(t *testing.T) {
	t.Setenv("SITE_BASEDIR", "/app")
	for name, test := range map[string]struct {
		file, text string
		refused    bool
	}{
		"pool":                   {"www.conf", "php_admin_value[open_basedir] = /app:/tmp", true},
		"pool, from a variable":  {"www.conf", "php_admin_value[open_basedir] = ${SITE_BASEDIR}", true},
		"pool, empty variable":   {"www.conf", "php_admin_value[open_basedir] = ${UNSET_BASEDIR}", false},
		"pool, empty":            {"www.conf", "php_value[open_basedir] =\nlisten = 9000", false},
		"pool, none":             {"www.conf", "php_value[open_basedir] = none", false},
		"pool with the agent":    {"www.conf", `php_value[open_basedir] = "/app:/oncegate"`, false},
		"pool without the key":   {"www.conf", "php_value[open_basedir] = /app:/oncegate/php", true},
		"comments":               {"www.conf", "; open_basedir limits files\n # php_value open_basedir /app", false},
		"nginx":                  {"sites-enabled/shop", `fastcgi_param PHP_ADMIN_VALUE "a=1\nopen_basedir=$document_root";`, true},
		"nginx, on one line":     {"site.conf", `root /app; fastcgi_param PHP_VALUE open_basedir=/app;`, true},
		"disabled site":          {"sites-available/old", `fastcgi_param PHP_VALUE open_basedir=/app;`, false},
		"Apache":                 {"shop.conf", "php_admin_value open_basedir /app", true},
		".user.ini":              {".user.ini", "open_basedir=/app", true},
		"php.ini":                {"php.ini", "open_basedir=/app", false},
		"php.ini's site section": {"conf.d/shop.ini", "[PATH=/app]\nopen_basedir=/app", true},
	} {
		dir := t.TempDir()
		must(t, put(dir+"/"+test.file, content{Text: test.text, Mode: 0o644}))
		if err := CheckBasedir("/oncegate", []string{dir}); (err != nil) != test.refused {
			t.Errorf("%s: got error %v, want one: %t", name, err, test.refused)
		}
	}
}
