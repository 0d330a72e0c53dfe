package server

import (
	"fmt"
	"strings"
	"testing"
)

func TestTakenPortRecommendsOnlyFlagsThatExist(t *testing.T) {
	taken, err := listen("listen", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for setting, hasFlag := range map[string]bool{"listen": true, "health": false, "admin": false} {
		_, err := listen(setting, taken.Addr().String())
		if err == nil || strings.Contains(fmt.Sprint(err), "--"+setting) != hasFlag {
			t.Errorf("%s: got the error %v, want one that names a flag: %t", setting, err, hasFlag)
		}
	}
}
