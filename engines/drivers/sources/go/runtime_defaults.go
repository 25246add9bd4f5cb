//go:build go1.25

// The defaults of Go's runtime follow the `go` line of go.mod (https://go.dev/doc/godebug), and only
// from 1.25 on does GOMAXPROCS obey the CPU quota of a container. This gives all drivers the same
// defaults, without requiring that version. An older Go would refuse the directive.

//go:debug default=go1.25

package main
