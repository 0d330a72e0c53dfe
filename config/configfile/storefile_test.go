package configfile

import (
	"strings"
	"testing"
)

func TestStoreURLFromAFile(t *testing.T) {
	const url = "postgres://shop:hunter2@db/shop"
	for text, wantErr := range map[string]string{url + "\n": "", "\ufeff" + url + " \r\n": "", "\n": "is empty", "hunter2": "must be sqlite"} {
		overlay := map[string]string{"/oncegate.yaml": "namespace: shop\nstore: file:/store.secret", "/store.secret": text}
		c, err := Load(Options{Path: "/oncegate.yaml", Overlay: overlay}, SectionStore)
		switch {
		case wantErr == "" && (err != nil || c.Store.URL != url):
			t.Errorf("%q: got the error %v or another URL, want %s", text, err, url)
		case wantErr != "" && (err == nil || !strings.Contains(err.Error(), wantErr) || strings.Contains(err.Error(), "hunter2")):
			t.Errorf("%q: got the error %v, want %q and no secret", text, err, wantErr)
		}
	}
}
