package report

import (
	"fmt"
	"image/color"
	"regexp"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"

	"cartwheel/harness"
)

// A colorRole is the meaning of a color. Plots are drawn with one opaque placeholder color per
// role. Each is then replaced by the CSS variable of that name, so that one drawing works in light
// and dark mode.
type colorRole struct {
	name  string
	color color.RGBA
}

var (
	roleInk    = colorRole{"ink", color.RGBA{20, 20, 20, 255}}
	roleSoft   = colorRole{"soft", color.RGBA{100, 100, 100, 255}}
	roleGrid   = colorRole{"grid", color.RGBA{220, 220, 220, 255}}
	roleOK     = colorRole{"ok", color.RGBA{10, 110, 200, 255}}
	roleFail   = colorRole{"fail", color.RGBA{220, 90, 20, 255}}
	roleInfo   = colorRole{"info", color.RGBA{150, 60, 170, 255}}
	roleMean   = colorRole{"mean", color.RGBA{10, 130, 110, 255}}
	roleLost   = colorRole{"lost", color.RGBA{210, 25, 40, 255}}
	roleCut    = colorRole{"band-partition", color.RGBA{250, 200, 100, 255}}
	rolePause  = colorRole{"band-pause", color.RGBA{170, 180, 250, 255}}
	roleKill   = colorRole{"band-kill", color.RGBA{245, 160, 165, 255}}
	roleOther  = colorRole{"band-other", color.RGBA{150, 220, 190, 255}}
	roleBorder = colorRole{"band-edge", color.RGBA{180, 150, 90, 255}}
)

func allColorRoles() []colorRole {
	return []colorRole{
		roleInk, roleSoft, roleGrid, roleOK, roleFail, roleInfo, roleMean, roleLost, roleCut,
		rolePause, roleKill, roleOther, roleBorder,
	}
}

func outcomeColorRole(kind harness.Kind) colorRole {
	switch kind {
	case harness.OK:
		return roleOK
	case harness.Fail:
		return roleFail
	}
	return roleInfo
}

// faultColorRole returns the colour of a fault, by its effect.
func faultColorRole(f harness.Fault) colorRole {
	switch {
	case f.Does(harness.BlocksLinks):
		return roleCut
	case f.Does(harness.FreezesNodes):
		return rolePause
	case f.Does(harness.KillsNodes):
		return roleKill
	}
	return roleOther
}

// coversAllNodes reports whether a fault is drawn over all nodes rather than on those that it
// names.
func coversAllNodes(f harness.Fault) bool { return f.Does(harness.BlocksLinks) || len(f.Nodes) == 0 }

var fontFamily = regexp.MustCompile(`font-family:[^;"]*`)

// applyTheme adapts a plot's SVG for embedding: CSS variables for colors, the page's font, no fixed
// size and no XML prologue.
func applyTheme(svg, label string) string {
	if i := strings.Index(svg, "<svg"); i >= 0 {
		svg = svg[i:]
	}
	for _, r := range allColorRoles() {
		svg = strings.ReplaceAll(svg, svgColor(r.color), "var(--"+r.name+")")
	}
	svg = fontFamily.ReplaceAllString(svg, "font-family:inherit")
	head, body, _ := strings.Cut(svg, ">")
	head = regexp.MustCompile(`(width|height)="[^"]*"\s*`).ReplaceAllString(head, "")
	return fmt.Sprintf(`%s class="plot" role="img" aria-label="%s">%s`, head, label, body)
}

// svgColor formats a color as the SVG backend does, which truncates instead of rounding.
func svgColor(c color.RGBA) string {
	part := func(v uint32) int { return int(float64(v) * (255.0 / 65535.0)) }
	r, g, b, _ := c.RGBA()
	return fmt.Sprintf("#%02X%02X%02X", part(r), part(g), part(b))
}

// newPlot returns an empty plot over the run's time in the house style.
func (a *analysis) newPlot(yLabel string) *plot.Plot {
	p := plot.New()
	p.BackgroundColor = color.Transparent
	face := font.Font{Typeface: "Liberation", Variant: "Sans"}
	style := func(s *text.Style, size vg.Length, r colorRole) {
		s.Font, s.Color = font.From(face, size), r.color
	}
	for _, axis := range []*plot.Axis{&p.X, &p.Y} {
		style(&axis.Label.TextStyle, 11, roleSoft)
		style(&axis.Tick.Label, 11, roleSoft)
		axis.LineStyle.Color, axis.Tick.LineStyle.Color = roleGrid.color, roleGrid.color
		axis.Tick.Length = 4
		axis.Padding = 0
	}

	p.X.Label.Text, p.Y.Label.Text = "seconds since the run began", yLabel
	p.X.Label.Padding, p.Y.Label.Padding = 4, 6
	if a.axisOrigin() != 0 {
		p.X.Label.Text = "seconds since the first operation"
	}

	p.X.Min = a.axisOrigin().Seconds()
	p.X.Max = max(a.loadAndFaultsEnd().Seconds(), p.X.Min+1)
	p.X.Tick.Marker = secondTicks{}
	return p
}
