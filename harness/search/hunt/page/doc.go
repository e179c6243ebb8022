// Package page presents the result of a hunt: as a page ([WritePage]), as text for a terminal
// ([Screen], [Text]), and as the files of a CI job ([WriteJUnit], [WriteMarkdown]).
//
// It decides nothing: the verdict and the failures come from the [result.Result]. Its page shares
// the style of a run's page, which package report has.
package page
