package setup

import (
	"testing"
)

func TestRunningPoolIsChosenFromThoseWithTheSiteAddress(t *testing.T) {
	const newPool = "php/8.3/fpm/pool.d/www.conf"
	for _, running := range []string{"8.2", "8.3"} {
		f := newAgentFixture(t, toPHP)
		f.fakeCommands(t, `[ "$*" = "is-active php`+running+`-fpm.service" ]`)
		f.write(t, newPool, poolText)
		f.Pools = append(f.Pools, f.dir+"/"+newPool)
		_, output := f.plan(t, "current", withAgent())
		wantTexts(t, output, "DIR/php/"+running+"/fpm/conf.d/zz-agent-oncegate.ini")
	}
}
