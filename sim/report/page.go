// Package report writes pages of HTML: one explains a failing run, and one sums up a night. A page is one file, which
// loads nothing from any network.
//
// The data of a run are JSON lines in the format of package story. Scripts in the page turn them into text and
// pictures:
//
//	lib.js      what both pages use
//	story.js    what a run means: what lasts how long, and which lines are shown
//	diagram.js  the diagram beside the lines
//	strip.js    the strip above a long run
//	run.js      the page of a run
//	night.js    the page of a night
package report

import (
	"bytes"
	"compress/gzip"
	"embed"
	"encoding/base64"
	"encoding/json"
	"io"
	"strings"
	"text/template"
)

//go:embed *.html *.css *.js
var files embed.FS

var frame = template.Must(template.ParseFS(files, "page.html"))

// content is what the frame of a page is filled with.
type content struct {
	Title  string
	Body   string // HTML
	Style  string
	Script string
	Data   []data
}

// data is a block of text in a page, in the form of gzip and Base64. So no text can end its block, and a long run takes
// a tenth of its size.
type data struct{ ID, Text string }

func (c *content) add(id string, text []byte) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	z.Write(text) // a buffer takes everything
	z.Close()
	c.Data = append(c.Data, data{id, base64.StdEncoding.EncodeToString(b.Bytes())})
}

// addValue adds a value as a block of JSON.
func (c *content) addValue(id string, value any) error {
	text, err := json.Marshal(value)
	c.add(id, text)
	return err
}

// write writes the page with the named files, which all are part of it.
func (c *content) write(w io.Writer, names ...string) error {
	for _, name := range names {
		text, err := files.ReadFile(name)
		if err != nil {
			return err
		}
		switch _, kind, _ := strings.Cut(name, "."); kind {
		case "html":
			c.Body += string(text)
		case "css":
			c.Style += string(text)
		case "js":
			c.Script += string(text)
		}
	}
	return frame.Execute(w, c)
}
