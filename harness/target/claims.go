package target

import (
	"fmt"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/target/thirdparty"
)

// The fields of claims are text, because they may contain settings.
type (
	replication struct {
		N         string `yaml:"n"`
		W         string `yaml:"w"`
		Sloppy    string `yaml:"sloppy"`
		Converges string `yaml:"converges"`
		Zones     string `yaml:"zones"`
		WPerZone  string `yaml:"w-per-zone"`
	}
	listings struct {
		Promises string `yaml:"promises"`
		Ordered  string `yaml:"ordered"`
		Rows     string `yaml:"rows"`

		Repeats      string `yaml:"repeats"`
		ExceedsLimit string `yaml:"exceeds-limit"`
		ShowsExpired string `yaml:"shows-expired"`
	}
)

// claims returns the store's guarantees with these settings.
func (f *file) claims(settings map[string]string) (Claims, error) {
	c, bad := f.parseClaims(settings)
	if len(bad) > 0 {
		return c, fmt.Errorf("%s: %s", bad[0].field, bad[0].what)
	}
	return c, nil
}

// checkClaims checks the claims under the default settings. A run checks them under its own.
func (f *file) checkClaims(all *problems) {
	_, bad := f.parseClaims(Defaults(f.settings()))
	*all = append(*all, bad...)
	_, err := f.known(Defaults(f.settings()))
	all.need(err == nil, "known", "%v", err)
}

func (f *file) parseClaims(settings map[string]string) (Claims, problems) {
	p := claimParser{settings: settings}
	model := p.model("promises", f.Promises)
	r := harness.Replication{
		N:         p.count("replication.n", f.Replication.N),
		W:         p.count("replication.w", f.Replication.W),
		Sloppy:    p.flag("replication.sloppy", f.Replication.Sloppy),
		Converges: p.flag("replication.converges", f.Replication.Converges),
		Zones:     p.count("replication.zones", f.Replication.Zones),
		WPerZone:  p.count("replication.w-per-zone", f.Replication.WPerZone),
	}
	c := Claims{
		Availability:     p.text("availability", f.Availability),
		DurableReplicas:  p.flag("durable-replicas", f.DurableReplicas),
		LocalQuorum:      p.flag("local-quorum", f.LocalQuorum),
		MergesFields:     p.flag("merges-fields", f.MergesFields),
		AtomicConditions: p.flag("atomic-conditions", f.AtomicConditions),
		Replication:      r,
		Listings: harness.Listings{
			Promise: p.model("listings.promises", f.Listings.Promises),
			Ordered: p.flag("listings.ordered", f.Listings.Ordered),
			Rows:    p.flag("listings.rows", f.Listings.Rows),

			Repeats:      p.flag("listings.repeats", f.Listings.Repeats),
			ExceedsLimit: p.flag("listings.exceeds-limit", f.Listings.ExceedsLimit),
			ShowsExpired: p.flag("listings.shows-expired", f.Listings.ShowsExpired),
		},
	}
	if strings.Contains(f.Promises, "{{") {
		c.Model = model
	}
	err := thirdparty.CheckAvailability(c.Availability)
	p.need(err == nil, "availability", "%v", err)
	c.TTLGranularity, err = timeField{text: f.TTLGranularity}.duration(settings)
	p.need(err == nil, "ttl-granularity", "%v", err)
	p.need(r.N == 0 || r.W <= r.N, "replication.w", "%d is more than the %d replicas", r.W, r.N)
	c.Zones = p.zones(f.Zones)
	p.need(r.Zones != 1 && r.Zones <= r.N, "replication.zones", "write from 2 to replication.n")
	p.need(r.WPerZone <= r.W, "replication.w-per-zone", "also state w, the sum over all zones")
	p.need(!r.Sloppy || r.WPerZone == 0 && !c.LocalQuorum, "replication.sloppy",
		"sloppy quorums promise neither w-per-zone nor local-quorum")
	const sloppy = "sloppy quorums need not overlap, so they do not promise %s: write %s"
	listed := c.Listings.Promise
	p.need(!r.Sloppy || !model.HasQuorum(), "promises", sloppy, model, model.Base())
	p.need(!r.Sloppy || !listed.HasQuorum(), "listings.promises", sloppy, listed, listed.Base())
	return c, p.problems
}

// A claimParser fills in settings, parses the results and collects their problems. An empty text
// gives the zero value.
type claimParser struct {
	settings map[string]string
	problems
}

func (p *claimParser) text(field, template string) string {
	text, err := nodeContext{Settings: p.settings}.fill(template)
	p.need(err == nil, field, "%v", err)
	return strings.TrimSpace(text)
}

func (p *claimParser) flag(field, template string) bool {
	switch text := p.text(field, template); strings.ToLower(text) {
	case "true", "yes", "on":
		return true
	case "", "false", "no", "off":
	default:
		p.need(false, field, "%q: write true or false", text)
	}
	return false
}

func (p *claimParser) count(field, template string) int {
	text := p.text(field, template)
	n, err := strconv.Atoi(text)
	p.need(text == "" || err == nil && n >= 1 && n <= nodesMax, field, "%q: want 1 to %d", text,
		nodesMax)
	return n
}

func (p *claimParser) model(field, template string) harness.Promise {
	text := p.text(field, template)
	model, err := harness.ParsePromise(text)
	p.need(text == "" || err == nil, field, "%v", err)
	return model
}
