// Package gittest makes local Git repositories for tests.
package gittest
