package report

import (
	"bytes"
	"compress/gzip"
	"embed"
	"encoding/base64"
	"encoding/json"
	"io"
	"path"
	"text/template"
)

// assets holds the files that are inlined into the HTML pages. The Go code supplies only data, which the scripts render
// in the browser. The entry points are run.js and night.js.
//
//go:embed *.html *.css *.js
var assets embed.FS

var pageTemplate = template.Must(template.ParseFS(assets, "page.html"))

// A page is the data passed to pageTemplate.
type page struct {
	Title  string
	Body   string
	Style  string
	Script string
	Data   []dataBlock
}

// A dataBlock holds data that is embedded in a page for its scripts to read. Text is gzipped and then base64-encoded.
// Compression makes the data for a long run about ten times smaller, and the encoding ensures that it cannot contain
// "</script>".
type dataBlock struct{ ID, Text string }

// add adds the output of render as a data block.
func (p *page) add(id string, render func(io.Writer) error) error {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	err := render(z)
	z.Close() // Writing to a bytes.Buffer cannot fail.
	p.Data = append(p.Data, dataBlock{ID: id, Text: base64.StdEncoding.EncodeToString(b.Bytes())})
	return err
}

// addJSON adds the JSON encoding of v as a data block.
func (p *page) addJSON(id string, v any) error {
	return p.add(id, func(w io.Writer) error { return json.NewEncoder(w).Encode(v) })
}

// write writes the page with the named assets inlined, in order.
func (p *page) write(w io.Writer, names ...string) error {
	for _, name := range names {
		text, err := assets.ReadFile(name)
		if err != nil {
			return err
		}
		switch path.Ext(name) {
		case ".html":
			p.Body += string(text)
		case ".css":
			p.Style += string(text)
		case ".js":
			p.Script += string(text)
		}
	}
	return pageTemplate.Execute(w, p)
}
