// Package lint has no code. Its tests check the repository itself: the dependencies between
// packages, the manual's links, the Makefile, the CI workflows and the GitHub Action. They run in
// the root of the checkout.
package lint
