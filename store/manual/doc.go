// Package manual tidies the help of a program, and writes its man pages from that help.
package manual
