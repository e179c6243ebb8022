package target

import (
	"strings"

	"cartwheel/harness/target/thirdparty"
)

// A zoneList is the field zones: a list of names, or one string with all names.
type zoneList []string

// UnmarshalText reads the string form. A template is kept whole until the settings are known.
func (z *zoneList) UnmarshalText(text []byte) error {
	if strings.Contains(string(text), "{{") {
		*z = zoneList{string(text)}
		return nil
	}
	zones, err := thirdparty.ParseZones(string(text))
	*z = zoneList(zones)
	return err
}

// parseZones returns the names of the zones, separated by spaces.
func (p *claimParser) parseZones(list zoneList) string {
	for _, item := range list {
		if !strings.Contains(item, "{{") {
			if err := thirdparty.CheckZoneName(item); err != nil {
				p.require(false, "zones", "%v", err)
				return ""
			}
		}
	}
	zones, err := thirdparty.ParseZones(p.renderText("zones", strings.Join(list, ",")))
	p.require(err == nil, "zones", "%v", err)
	return strings.Join(zones, " ")
}
