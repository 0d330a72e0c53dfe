package setup

import (
	"testing"
)

func TestRunningPoolIsChosenFromThoseWithTheSiteAddress(t *testing.T) {
	for _, running := range []string{"8.2", "8.3"} {
		const newPool = "php/8.3/fpm/pool.d/www.conf"
		f := newAgentFixture(t, toPHP)
		f.fakeCommands(t, `[ "$*" = "is-active php`+running+`-fpm.service" ]`)
		f.write(t, newPool, poolText)
		f.Pools = append(f.Pools, f.dir+"/"+newPool)
		chosen, err := f.poolAt("127.0.0.1:9000")
		must(t, err)
		if chosen.version() != running {
			t.Errorf("chose %s, want the pool of PHP %s", chosen.File, running)
		}
	}
}
