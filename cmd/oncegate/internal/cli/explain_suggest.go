package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"oncegate/delivery"
	"oncegate/delivery/requestdump"
	"oncegate/keyextract/suggest"
)

// Limits on the deliveries that --suggest compares and the fields that it prints.
const maxCaptures, maxFieldsShown = 1000, 30

func (p *program) suggestKey(paths []string) error {
	captures, err := p.readCaptures(paths)
	if err != nil {
		return err
	}
	if len(captures) < 2 {
		return &usageError{errors.New("--suggest needs at least two deliveries; for a good result, provide several events and a retry")}
	}
	proposal := suggest.Propose(captures)
	out := newProseTable(p.stdout)
	fmt.Fprintf(out, "%s of %s\n", countDeliveries(len(captures)), count(len(proposal.Events), "event"))
	for i, names := range proposal.Events {
		fmt.Fprintf(out, "  event %d: %s\n", i+1, printable(strings.Join(names, ", ")))
	}
	if proposal.Guessed {
		fmt.Fprintln(out, "this grouping is a guess; if it is wrong, put each event's files in a separate folder")
	}
	fmt.Fprintln(out, "\nFIELD\tSUITABILITY AS THE KEY")
	for i, f := range proposal.Fields {
		if i == maxFieldsShown {
			fmt.Fprintf(out, "and %d less likely fields\n", len(proposal.Fields)-i)
			break
		}
		fmt.Fprintf(out, "%s\t%s\n", printable(f.Name()), printable(f.Verdict()))
	}
	if proposal.Key == nil {
		return errors.Join(out.Flush(), errors.New("found no safe key: no field is both stable across retries and unique to each event; use mode: observe"))
	}
	fmt.Fprintf(out, "\n%s\n", proposal.Rule())
	for _, warning := range proposal.Warnings {
		fmt.Fprintln(out, "warning:", printable(warning))
	}
	return out.Flush()
}

// readCaptures reads saved requests from files and folders. If the files are in several
// folders, each folder is treated as one event.
func (p *program) readCaptures(paths []string) (all []suggest.Capture, err error) {
	files, err := filesIn(paths)
	if err != nil {
		return nil, err
	}
	sorted := slices.ContainsFunc(files, func(file string) bool { return filepath.Dir(file) != filepath.Dir(files[0]) })
	for _, file := range files {
		requests, err := p.readCaptureOrBody(file)
		if err != nil {
			return nil, err
		}
		for i, r := range requests {
			c := suggest.Capture{Name: file, Delivery: r.Delivery}
			if len(requests) > 1 {
				c.Name = fmt.Sprintf("%s entry %d", file, i+1)
			}
			if sorted {
				c.Event = filepath.Dir(file)
			}
			all = append(all, c)
		}
		if len(all) > maxCaptures {
			return nil, &usageError{fmt.Errorf("--suggest compares at most %d deliveries", maxCaptures)}
		}
	}
	return all, nil
}

// readCaptureOrBody is like readCapture, but also accepts a .json file that contains only a
// body, as copied from a provider's dashboard.
func (p *program) readCaptureOrBody(file string) ([]requestdump.Request, error) {
	requests, err := p.readCapture(file)
	if !errors.Is(err, requestdump.ErrFormat) || filepath.Ext(file) != ".json" {
		return requests, err
	}
	body, err := p.readFile(file)
	return []requestdump.Request{{Delivery: &delivery.Delivery{Header: http.Header{}, Body: body}}}, err
}

func filesIn(paths []string) (files []string, err error) {
	for _, root := range paths {
		if root == "-" {
			files = append(files, root)
			continue
		}
		err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() && (path == root || entry.Name()[0] != '.') {
				files = append(files, path)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}
