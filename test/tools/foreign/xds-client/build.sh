#!/usr/bin/env bash
# Builds a caller that finds services over xDS with one release of grpc-go: build.sh VERSION OUTPUT [FOLDER]. Needs Go.
set -euo pipefail
version=$1 output=$(realpath -m "$2")
sources=$(realpath "${3:-$(dirname "$0")}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
cp "$sources/main.go" .
go mod init client 2>/dev/null
go mod edit -require="google.golang.org/grpc@v$version"
# Most of the time would go into optimising Envoy's generated messages and their validators.
go build -mod=mod -tags disable_pgv -gcflags='github.com/...=-N -l -dwarf=false' -o "$output" .
