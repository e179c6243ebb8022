// Package mutants has the campaigns of mutation testing, which "cartwheel mutants" runs:
// [SeededCampaign] for the bugs of the catalogue, and [RandomCampaign] for random mutants.
package mutants
