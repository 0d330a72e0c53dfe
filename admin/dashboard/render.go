package dashboard

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
	"unicode"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/telemetry/money"
)

//go:embed templates assets
var files embed.FS

// A view is what a template gets.
type view struct {
	Template, Title string
	Status          int // 0: 200
	// Live screens are kept fresh by the script. One whose Revision changes is not replaced
	// under a finger: the script offers the new one.
	Live     bool
	Revision string
	Data     any

	// What follows is render's and the cache's.
	Namespace, Who, CSRF string
	Screens              []string
	MayDecide            bool
	Now, AsOf            time.Time
	RefreshMillis        int64
	Main                 template.HTML
}

const (
	minRefresh = 5 * time.Second
	// refreshFactor keeps what an open screen costs below a half per cent of one core.
	refreshFactor = 200
	// maxBody bounds what is shown of a body, in bytes.
	maxBody = 64 << 10
)

var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"advice": display.Advice, "byDeadline": display.ByDeadline, "capital": display.Capital, "cause": display.Cause,
		"command": display.Command, "count": display.Count, "deadline": display.Deadline, "givenUp": display.GivenUp,
		"headline": display.Headline, "lines": display.Lines, "noEvidence": display.NoEvidence, "outcome": display.Outcome,
		"outlook": display.Outlook, "period": display.Period, "relative": display.Relative, "remarks": display.Remarks,
		"row": display.RowOf, "sections": display.Sections, "shortened": display.Shortened, "stakes": display.Stakes,
		"doubt": display.Doubt, "kind": display.Kind, "timeline": display.Timeline, "verdict": display.Verdict,
		"inboxLines": display.InboxLines, "inboxState": display.InboxState, "inboxTroubles": display.InboxTroubles, "queueTroubles": display.QueueTroubles,

		"asset": assetURL, "body": bodyText, "eventURL": eventURL, "link": link, "relink": relink, "ref": refOf,
		"number": money.Grouped, "money": money.Sums.String, "join": strings.Join, "words": strings.Fields, "get": url.Values.Get,
		"inboxControls": inboxControls, "queueControls": queueControls, "succeeded": (*admin.Outcome).Succeeded,
		"span":      func(seconds float64) string { return display.Span(admin.Seconds(seconds)) },
		"millis":    func(micros int64) string { return money.Grouped((micros+500)/1000) + " ms" },
		"mebibytes": func(n int64) string { return money.Grouped((n + 1<<20 - 1) >> 20) },
		"iso":       func(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") },
		"utc":       func(t time.Time) string { return t.UTC().Format("Jan 2 15:04:05 UTC") },
		"local":     func(t time.Time) string { return t.Local().Format("Jan 2 15:04:05 -07:00") },
	}).ParseFS(files, "templates/*.html"))
})

func (h *handler) render(v *visit, shown *view) {
	if s := v.session; s != nil {
		shown.Namespace, shown.Who, shown.CSRF, shown.MayDecide = h.Service.Namespace, v.who(), s.CSRF(), !s.Token.ReadOnly
		shown.Screens = h.screens()
	}
	shown.Now = time.Now()
	if shown.AsOf.IsZero() { // waiting for a store that is away costs nothing
		shown.AsOf, shown.RefreshMillis = shown.Now, minRefresh.Milliseconds()
	}
	var main, whole bytes.Buffer
	err := templates().ExecuteTemplate(&main, shown.Template+".html", shown)
	shown.Main = template.HTML(main.String())
	if err == nil {
		err = templates().ExecuteTemplate(&whole, "layout.html", shown)
	}
	if err != nil {
		h.Log.Error("a screen of the page can't be rendered", "error", err)
		http.Error(v.w, "This screen can't be rendered; the log says why.", http.StatusInternalServerError)
		return
	}
	v.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	v.w.WriteHeader(cmp.Or(shown.Status, http.StatusOK))
	_, _ = v.w.Write(bytes.Map(visible, whole.Bytes())) // who asked may be gone
}

// visible replaces what would hide or turn the text around it.
func visible(r rune) rune {
	if unicode.IsGraphic(r) || r == '\n' || r == '\r' || r == '\t' {
		return r
	}
	return unicode.ReplacementChar
}

// bodyText is the beginning of a body; JSON is indented, unless it has so many brackets that
// the indentation alone could fill the memory.
func bodyText(body []byte) string {
	var indented bytes.Buffer
	brackets := bytes.Count(body, []byte("{")) + bytes.Count(body, []byte("["))
	if brackets*len(body) < 32*maxBody && json.Indent(&indented, body, "", "  ") == nil && indented.Len() <= maxBody {
		return indented.String()
	}
	if len(body) > maxBody {
		return fmt.Sprintf("%s\n… and %d bytes more", body[:maxBody], len(body)-maxBody)
	}
	return string(body)
}

// WriteMail writes a report as an HTML document that mail programs show: it has its styles
// inline, and loads nothing.
func WriteMail(w io.Writer, r *admin.Report) error {
	return templates().ExecuteTemplate(w, "mail.html", r)
}

// assetURL changes with the file, so that browsers may keep it.
func assetURL(name string) (string, error) {
	content, err := files.ReadFile("assets/" + name)
	sum := sha256.Sum256(content)
	return fmt.Sprintf("/assets/%s?v=%x", name, sum[:6]), err
}

func serveAsset(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	// During a rollout the replica that is asked may have another release's.
	if own, err := assetURL(name); err == nil && own == r.URL.RequestURI() {
		w.Header().Set("Cache-Control", "max-age=31536000, immutable")
	}
	http.ServeFileFS(w, r, files, "assets/"+name)
}
