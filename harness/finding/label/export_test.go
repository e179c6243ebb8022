package label

// CheckerNames is for tests that import the checkers, which import this package.
var CheckerNames = checkerNames
