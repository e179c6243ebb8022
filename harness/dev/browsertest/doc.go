// Package browsertest opens the project's pages in headless Chromium, for their tests.
package browsertest
