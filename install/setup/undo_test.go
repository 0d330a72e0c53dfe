package setup

import (
	"os"
	"strings"
	"testing"
)

func TestUndoRemovesTheIncludeFromARenamedFile(t *testing.T) {
	f := newFixture(t, "")
	f.fakeCommands(t, "")
	const site = mainSite + toPHP + "}"
	f.write(t, "conf.d/old.conf", site)
	f.apply(t, "current", Options{})
	must(t, os.Rename(f.dir+"/conf.d/old.conf", f.dir+"/conf.d/new.conf"))
	_, err := f.Undo(t.Context(), false)
	must(t, err)
	file, err := read(f.dir + "/conf.d/new.conf")
	must(t, err)
	if want := strings.ReplaceAll(site, "DIR", f.dir); file.Text != want {
		t.Errorf("the site is %q, want %q", file.Text, want)
	}
}

func TestUndoKeepsALineThatInitDidNotWrite(t *testing.T) {
	f := newFixture(t, mainSite+toPHP+"}")
	f.fakeCommands(t, "")
	f.apply(t, "current", Options{})
	f.write(t, "conf.d/other.conf", "\nserver { listen 81; include DIR/snippets/oncegate.conf; }")
	_, err := f.Undo(t.Context(), true)
	must(t, err)
	file, err := read(f.dir + "/conf.d/other.conf")
	must(t, err)
	wantTexts(t, file.Text, "listen 81;")
}
