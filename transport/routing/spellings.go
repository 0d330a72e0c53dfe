package routing

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// A Spelling is a raw target that some server or framework takes for a pattern's
// own. It can be sent by net/http's client.
type Spelling struct {
	Target string
	// Ours: a Table that holds the pattern takes it for its route. What it does not
	// is a lax router's, and the route's only if its settings say so.
	Ours bool
	// Sure: nearly every server takes it for the same path. Others reach the handler
	// in some frameworks, and nobody in most.
	Sure bool
	// Control, where there is one, says the same of a path that nobody has.
	Control string
}

// Spellings are the spellings that are known, for one of the methods.
func (p *Pattern) Spellings(methods []string) (all []Spelling) {
	sure := sureSpellings(escaped(strings.TrimSuffix(p.Path, "/")))
	for _, target := range p.candidates() {
		bare := strings.TrimSuffix(target, p.query(""))
		s := Spelling{Target: target, Ours: p.Takes(methods, target), Sure: slices.Contains(sure, bare)}
		if front, _, ok := strings.Cut(target, "?"); ok && !s.Sure && (front == "/" || front == "/index.php") {
			s.Control = front + "?oncegate-probe=oncegate-probe"
		}
		all = append(all, s)
	}
	return all
}

// Takes reports whether a raw target is a spelling of the pattern's, for one of the methods.
func (p *Pattern) Takes(methods []string, target string) bool {
	var table Table[bool]
	table.Add(*p, true)
	r := Request{Method: p.Method(methods), Target: target, Header: http.Header{}}
	for name, value := range p.Header() {
		r.Header.Set(name, value)
	}
	_, ours := table.Find(r)
	return ours
}

func (p *Pattern) candidates() []string {
	at := strings.TrimSuffix(p.Path, "/")
	var all []string
	for _, spelled := range spellingsOf(at) {
		all = append(all, spelled+p.query(spelled))
	}
	if at != "" {
		if p.query("") == "" {
			all = append(all, "/?"+escaped(at), "/index.php?"+escaped(at), "/?q="+escaped(strings.TrimPrefix(at, "/")), "/?s="+escaped(at))
		}
		all = append(all, escaped(at)+"/oncegate-probe"+p.query(""), swapCase(escaped(at))+p.query(""))
	}
	for _, twin := range twins(*p) {
		all = append(all, "/"+twin.query(""), "/index.php"+twin.query(""), "/oncegate-probe"+twin.query(""))
	}
	for _, c := range p.Match {
		if p.Path != "/" {
			break
		}
		if c.Query == "wc-api" && len(c.In) > 0 {
			all = append(all, "/wc-api/"+escaped(c.In[0]), "/oncegate-probe/wc-api/"+escaped(c.In[0])+"/")
		}
		if c.Query == "rest_route" && len(c.In) > 0 {
			all = append(all, "/wp-json/"+escaped(strings.TrimPrefix(c.In[0], "/")))
		}
	}
	all = slices.DeleteFunc(all, func(s string) bool { return !strings.HasPrefix(s, "/") })
	slices.Sort(all)
	return slices.Compact(all)
}

// sureSpellings are the forms of an escaped path that nearly every server, and
// PHP's index.php behind it, takes for the same.
func sureSpellings(e string) []string {
	if e == "" {
		return []string{"/", "//", "/index.php", "/."}
	}
	slash := strings.LastIndexByte(e, '/')
	dir, name := e[:slash], e[slash+1:]
	all := []string{
		e, e + "/", e + "//", e + "?probe", "/" + e, "/." + e, "/x/.." + e, e + "/.", "/index.php" + e, "/index.php" + e + "/", "//index.php/" + e, e + "%2F",
		dir + "%2F" + name, dir + "%2f" + name, dir + "//" + name,
	}
	if first := encodeAt(e, 1); first != "" {
		all = append(all, first, "/index.php"+first)
	}
	if last := encodeAt(e, len(e)-1); last != "" {
		all = append(all, last)
	}
	return all
}

func spellingsOf(at string) []string {
	e := escaped(at)
	all := sureSpellings(e)
	if at == "" {
		return append(all, "/index.php/", "/app.php", "/x/..", "/%2e")
	}
	slash := strings.LastIndexByte(e, '/')
	dir, name := e[:slash], e[slash+1:]
	all = append(all,
		"/x%2f.."+e, "/app.php"+e, "/server.php"+e, "/app_dev.php"+e, "/index.php%2F"+e[1:], "/index.php"+e[1:], "/public"+e, "/public/index.php"+e,
		e+"/index.php", e+"/index.php/x", e+".php", e+".json", e+".html",
		e+"%0a", e+"%0d%0a", e+"%20", e+"%00", e+"%09", e+".", e+"%2e", e+";x=y", e+"%3bx", e+"%3Fx", e+"%250a",
		"//oncegate-probe"+e, "/%2foncegate-probe"+e,
		dir+"%5c"+name, dir+"%252f"+name, dir+"%c0%af"+name, dir+"%ef%bc%8f"+name, dir+"/./"+name, dir+";x/"+name)
	if bare, ok := withoutExtension(e); ok && scriptEnd(e, 0) == len(e) && bare != "/" {
		all = append(all, bare, bare+"/", e+"/x", e+"5")
		if folder, ok := folderOfIndex(bare); ok && folder != "/" {
			all = append(all, folder, folder+"/")
		}
	}
	return all
}

// encodeAt writes one letter or digit as an escape; nothing where none stands
// there, or it is part of one.
func encodeAt(e string, i int) string {
	if i >= len(e) || !isAlnum(e[i]) || i > 0 && e[i-1] == '%' || i > 1 && e[i-2] == '%' {
		return ""
	}
	return e[:i] + fmt.Sprintf("%%%02X", e[i]) + e[i+1:]
}

func escaped(p string) string { return (&url.URL{Path: p}).EscapedPath() }

func swapCase(p string) string {
	b := []byte(p)
	for i := strings.LastIndexByte(p, '/') + 1; i < len(b); i++ {
		if i > 0 && b[i-1] == '%' || i > 1 && b[i-2] == '%' {
			continue
		}
		if c := b[i]; 'a' <= c|0x20 && c|0x20 <= 'z' {
			b[i] ^= 0x20
		}
	}
	return string(b)
}

// query is the query that a pattern's conditions ask for, to stand behind a
// target.
func (p *Pattern) query(behind string) string {
	q, sep := "", "?"
	if strings.Contains(behind, "?") {
		sep = "&"
	}
	for _, c := range p.Match {
		if c.Query == "" {
			continue
		}
		value := "x"
		if len(c.In) > 0 {
			value = c.In[0]
		}
		q += sep + url.QueryEscape(c.Query) + "=" + url.QueryEscape(value)
		sep = "&"
	}
	return q
}

// Header are the header lines that a pattern's conditions ask for.
func (p *Pattern) Header() map[string]string {
	h := map[string]string{}
	for _, c := range p.Match {
		if c.Header != "" {
			h[c.Header] = "x"
			if len(c.In) > 0 {
				h[c.Header] = c.In[0]
			}
		}
	}
	return h
}

// Target is a target that is the pattern's route, written as plainly as can be.
func (p *Pattern) Target() string { return escaped(p.Path) + p.query("") }

// Method is the first of the methods that the pattern's conditions leave.
func (p *Pattern) Method(of []string) string {
	for _, c := range p.Match {
		if i := slices.IndexFunc(of, func(m string) bool { return slices.Contains(c.Methods, m) }); c.Methods != nil && i >= 0 {
			return of[i]
		}
	}
	return of[0]
}
