package report

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"strings"

	"cartwheel/internal/report/label"
	"cartwheel/internal/text/plaintext"
)

//go:embed *.html style.css play.js runs.js
var files embed.FS

// writePage fills a template, and replaces a file with the page.
func writePage(path, name string, data any) error {
	page, err := fill(name, data)
	if err != nil {
		return err
	}
	return replace(path, page)
}

// fill returns the page that a template makes of data. html/template escapes markup; this also
// escapes the characters that would hide or reorder text.
func fill(name string, data any) ([]byte, error) {
	t, err := parse(name)
	if err != nil {
		return nil, err
	}
	var page bytes.Buffer
	if err := t.Execute(plaintext.Writer(&page), data); err != nil {
		return nil, fmt.Errorf("fill %s: %w", name, err)
	}
	return page.Bytes(), nil
}

// parse reads a page's template.
func parse(name string) (*template.Template, error) {
	style, err := files.ReadFile("style.css")
	if err != nil {
		return nil, fmt.Errorf("read style: %w", err)
	}
	var script []byte
	if file, ok := map[string]string{"page.html": "play.js", "runs.html": "runs.js"}[name]; ok {
		if script, err = files.ReadFile(file); err != nil {
			return nil, fmt.Errorf("read script: %w", err)
		}
	}
	t, err := template.New(name).Funcs(template.FuncMap{
		"style":     func() template.CSS { return template.CSS(style) },
		"script":    func() template.JS { return template.JS(script) },
		"short":     short,
		"instant":   instant,
		"thousands": thousands,
		"join":      strings.Join,
		"clip":      plaintext.Clip,
		"word":      classWord,
		"checker":   label.Checker,
		"kind":      label.Kind,

		"loggedRows": loggedRows,
		"claimClass": claimClass,
	}).ParseFS(files, name, "logged.html", "claims.html")
	if err != nil {
		return nil, fmt.Errorf("parse page: %w", err)
	}
	return t, nil
}
