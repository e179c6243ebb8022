package target

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/target/thirdparty"
)

// The fields of claims are text, because they may contain settings.
type (
	replicationSpec struct {
		N         string `yaml:"n"`
		W         string `yaml:"w"`
		Sloppy    string `yaml:"sloppy"`
		Converges string `yaml:"converges"`
		Zones     string `yaml:"zones"`
		WPerZone  string `yaml:"w-per-zone"`
	}
	listingClaimsSpec struct {
		Promises string `yaml:"promises"`
		Ordered  string `yaml:"ordered"`
		Rows     string `yaml:"rows"`

		Repeats      string `yaml:"repeats"`
		ExceedsLimit string `yaml:"exceeds-limit"`
		ShowsExpired string `yaml:"shows-expired"`
	}
)

// claims returns the store's guarantees with these settings.
func (f *targetFile) claims(settings map[string]string) (thirdparty.Claims, error) {
	c, problems := f.parseClaims(settings)
	if len(problems) > 0 {
		return c, fmt.Errorf("%s: %s", problems[0].field, problems[0].message)
	}
	return c, nil
}

// checkClaims checks the claims under the default settings. A run checks them under its own.
func (f *targetFile) checkClaims(all *fieldProblems) {
	_, problems := f.parseClaims(thirdparty.DefaultSettings(f.settings()))
	*all = append(*all, problems...)
	_, err := f.knownFailures(thirdparty.DefaultSettings(f.settings()))
	all.require(err == nil, "known", "%v", err)
}

func (f *targetFile) parseClaims(settings map[string]string) (thirdparty.Claims, fieldProblems) {
	p := claimParser{settings: settings}
	model := p.parseModel("promises", f.Promises)
	r := harness.Replication{
		N:         p.parseCount("replication.n", f.Replication.N),
		W:         p.parseCount("replication.w", f.Replication.W),
		Sloppy:    p.parseBool("replication.sloppy", f.Replication.Sloppy),
		Converges: p.parseBool("replication.converges", f.Replication.Converges),
		Zones:     p.parseCount("replication.zones", f.Replication.Zones),
		WPerZone:  p.parseCount("replication.w-per-zone", f.Replication.WPerZone),
	}

	c := thirdparty.Claims{
		Availability:     p.renderText("availability", f.Availability),
		DurableReplicas:  p.parseBool("durable-replicas", f.DurableReplicas),
		StartsOnDamage:   p.parseBool("damage.starts", f.Damage.Starts),
		LocalQuorum:      p.parseBool("local-quorum", f.LocalQuorum),
		MergesFields:     p.parseBool("merges-fields", f.MergesFields),
		AtomicConditions: p.parseBool("atomic-conditions", f.AtomicConditions),
		Normalizes:       f.Normalizes,
		Replication:      r,
		Listings: harness.Listings{
			Model:   p.parseModel("listings.promises", f.Listings.Promises),
			Ordered: p.parseBool("listings.ordered", f.Listings.Ordered),
			Rows:    p.parseBool("listings.rows", f.Listings.Rows),

			Repeats:      p.parseBool("listings.repeats", f.Listings.Repeats),
			ExceedsLimit: p.parseBool("listings.exceeds-limit", f.Listings.ExceedsLimit),
			ShowsExpired: p.parseBool("listings.shows-expired", f.Listings.ShowsExpired),
		},
	}
	if strings.Contains(f.Promises, "{{") {
		c.Model = model
	}

	for i, form := range f.Normalizes {
		p.require(slices.Contains(thirdparty.FormNames(), form), fmt.Sprintf("normalizes[%d]", i),
			"%q: want one of %q", form, thirdparty.FormNames())
	}

	err := thirdparty.ValidateAvailabilityClaim(c.Availability)
	p.require(err == nil, "availability", "%v", err)
	c.TTLGranularity, err = durationField{text: f.TTLGranularity}.duration(settings)
	p.require(err == nil, "ttl-granularity", "%v", err)
	c.Repair, _, err = parseRepair(f.Repair, f.Hooks, settings)
	p.require(err == nil, "repair", "%v", err)
	p.require(!r.Converges || c.Repair != harness.RepairNever, "replication.converges",
		"a store that never repairs cannot claim that its copies converge: remove this claim")

	p.require(r.N == 0 || r.W <= r.N, "replication.w", "%d is more than the %d replicas", r.W, r.N)
	c.Zones = p.parseZones(f.Zones)
	p.require(r.Zones != 1 && r.Zones <= r.N, "replication.zones", "write from 2 to replication.n")
	p.require(r.WPerZone <= r.W, "replication.w-per-zone", "also state w, the sum over all zones")
	p.require(!r.Sloppy || r.WPerZone == 0 && !c.LocalQuorum, "replication.sloppy",
		"sloppy quorums provide neither w-per-zone nor local-quorum")
	const sloppy = "sloppy quorums need not overlap, so they do not provide %s: write %s"
	listed := c.Listings.Model
	p.require(!r.Sloppy || !model.HasQuorum(), "promises", sloppy, model, model.Base())
	p.require(!r.Sloppy || !listed.HasQuorum(), "listings.promises", sloppy, listed, listed.Base())
	return c, p.fieldProblems
}

// A claimParser fills in settings, parses the results and collects their problems. An empty text
// gives the zero value.
type claimParser struct {
	settings map[string]string
	fieldProblems
}

func (p *claimParser) renderText(field, template string) string {
	text, err := nodeTemplateData{Settings: p.settings}.render(template)
	p.require(err == nil, field, "%v", err)
	return strings.TrimSpace(text)
}

func (p *claimParser) parseBool(field, template string) bool {
	text := p.renderText(field, template)
	isFalse := slices.Contains([]string{"", "false", "no", "off"}, strings.ToLower(text))
	p.require(isTrue(text) || isFalse, field, "%q: write true or false", text)
	return isTrue(text)
}

func isTrue(text string) bool {
	return slices.Contains([]string{"true", "yes", "on"}, strings.ToLower(text))
}

func (p *claimParser) parseCount(field, template string) int {
	text := p.renderText(field, template)
	n, err := strconv.Atoi(text)
	p.require(text == "" || err == nil && n >= 1 && n <= nodesMax, field, "%q: want 1 to %d", text, nodesMax)
	return n
}

func (p *claimParser) parseModel(field, template string) harness.ConsistencyModel {
	text := p.renderText(field, template)
	model, err := harness.ParseConsistencyModel(text)
	p.require(text == "" || err == nil, field, "%v", err)
	return model
}
