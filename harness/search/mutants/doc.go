// Package mutants has the campaigns of mutation testing, which "cartwheel mutants" runs:
// [CatalogueCampaign] for the bugs of the catalogue, and [RandomCampaign] for random mutants.
package mutants
