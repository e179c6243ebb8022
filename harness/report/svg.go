package report

import (
	"fmt"
	"html"
	"html/template"
	"strings"
)

// glyphWidth is the mean width of a character of the small text in a drawing.
const glyphWidth = 6.6

// A svgBuilder builds an SVG picture. It is styled by class names from the page's style sheet, and
// escapes all text.
type svgBuilder struct{ b strings.Builder }

func (d *svgBuilder) writef(format string, args ...any) { fmt.Fprintf(&d.b, format+"\n", args...) }

// rect draws a rectangle. Here and below, attrs is not escaped, so it must not contain text from a
// history.
func (d *svgBuilder) rect(x, y, w, h, r float64, attrs string) {
	d.writef(`<rect x="%.1f" y="%.1f" width="%.1f" height="%.1f" rx="%.1f" %s/>`, x, y, max(w, 0), h, r, attrs)
}

func (d *svgBuilder) line(x1, y1, x2, y2 float64, attrs string) {
	d.writef(`<line x1="%.1f" y1="%.1f" x2="%.1f" y2="%.1f" %s/>`, x1, y1, x2, y2, attrs)
}

func (d *svgBuilder) circle(x, y, r float64, attrs string) {
	d.writef(`<circle cx="%.1f" cy="%.1f" r="%.1f" %s/>`, x, y, r, attrs)
}

func (d *svgBuilder) path(data, attrs string) { d.writef(`<path d="%s" %s/>`, data, attrs) }

func (d *svgBuilder) text(x, y float64, attrs, s string) {
	d.writef(`<text x="%.1f" y="%.1f" %s>%s</text>`, x, y, attrs, html.EscapeString(s))
}

// openGroup starts a group with a tooltip and, if href is not empty, makes it a link.
func (d *svgBuilder) openGroup(class, tip, href string) {
	if href != "" {
		d.writef(`<a href="%s">`, html.EscapeString(href))
	}
	d.writef(`<g class="%s"><title>%s</title>`, class, html.EscapeString(tip))
}

func (d *svgBuilder) closeGroup(linked bool) {
	d.writef(`</g>`)
	if linked {
		d.writef(`</a>`)
	}
}

// finish returns the picture. The label describes it for screen readers.
func (d *svgBuilder) finish(w, h float64, class, label string) template.HTML {
	const defs = `<defs><marker id="arrow" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="7" markerHeight="7" orient="auto-start-reverse">` +
		`<path d="M0,0.5 L8,4 L0,7.5 Z" class="tip"/></marker></defs>`
	return template.HTML(
		fmt.Sprintf(`<svg class="%s" viewBox="0 0 %.0f %.0f" style="min-width:%.0fpx;max-width:%.0fpx" role="img" aria-label="%s">%s`,
			class, w, h, minimumWidth(w), w*1.05, html.EscapeString(label), defs) + d.b.String() + "</svg>")
}

// minimumWidth returns how far a picture may shrink before it scrolls. It shrinks further to fit into
// a page on a large screen, as long as its text stays legible.
func minimumWidth(natural float64) float64 {
	const roomInPage = 960
	return max(min(natural*0.85, roomInPage), natural*0.65)
}
