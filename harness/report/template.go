package report

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"strings"

	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/internal/output"
	"cartwheel/internal/plaintext"
)

//go:embed *.html style.css play.js runs.js
var templateFiles embed.FS

// PageKind returns the kind of our pages whose title matches a regular expression.
func PageKind(name, title string) output.Kind {
	return output.NewKind(name+" that cartwheel has written",
		`<!doctype html>\n(?:<.*>\n){5}<title>`+title+`</title>\n<link rel="icon" href="data:,">`)
}

// WritePage fills a template, and replaces a file with the page.
func WritePage(path string, files fs.FS, name string, data any) error {
	page, err := RenderPage(files, name, data)
	if err != nil {
		return err
	}
	return writeFileAtomically(path, page)
}

// RenderPage returns the page that a template makes of data. html/template escapes markup; this
// also escapes the characters that would hide or reorder text.
func RenderPage(files fs.FS, name string, data any) ([]byte, error) {
	t, err := parseTemplate(files, name)
	if err != nil {
		return nil, err
	}
	var page bytes.Buffer
	if err := t.Execute(plaintext.NewEscapingWriter(&page), data); err != nil {
		return nil, fmt.Errorf("fill %s: %w", name, err)
	}
	return page.Bytes(), nil
}

// parseTemplate reads a page's template from files, and adds the functions and the parts that all
// pages share.
func parseTemplate(files fs.FS, name string) (*template.Template, error) {
	style, err := templateFiles.ReadFile("style.css")
	if err != nil {
		return nil, fmt.Errorf("read style: %w", err)
	}

	var script []byte
	if file, ok := map[string]string{"page.html": "play.js", "runs.html": "runs.js"}[name]; ok {
		if script, err = templateFiles.ReadFile(file); err != nil {
			return nil, fmt.Errorf("read script: %w", err)
		}
	}

	t, err := template.New(name).Funcs(template.FuncMap{
		"style":     func() template.CSS { return template.CSS(style) },
		"script":    func() template.JS { return template.JS(script) },
		"short":     story.Duration,
		"instant":   story.Time,
		"thousands": GroupDigits,
		"join":      strings.Join,
		"caption":   evidence.Caption,
		"cells":     evidence.Cells,
		"clip":      plaintext.Truncate,
		"word":      classLabel,
		"backend":   describeBackend,
		"checker":   label.Checker,
		"claim":     label.ClaimName,
		"outcome":   outcomeName,
		"kind":      anomalykind.Singular,

		"loggedEventRows": loggedEventRows,
		"claimClass":      claimClass,
	}).ParseFS(templateFiles, "logged.html", "claims.html", "proof.html", "finding.html", "statistics.html", "job.html")
	if err == nil {
		t, err = t.ParseFS(files, name)
	}
	if err != nil {
		return nil, fmt.Errorf("parse page: %w", err)
	}
	return t, nil
}
