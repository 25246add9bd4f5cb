// Each program is built with the go.mod of its driver (-modfile), so that both have one version.
module ringbench/plain-clients

go 1.27.0
