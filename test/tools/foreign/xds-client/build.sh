#!/usr/bin/env bash
# Builds a caller that finds services over xDS with one release of grpc-go: build.sh VERSION OUTPUT. Needs Go.
set -euo pipefail
version=$1 output=$(realpath -m "$2")
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
cp "$here/main.go" .
go mod init client 2>/dev/null
go mod edit -require="google.golang.org/grpc@v$version"
# Most of the time would go into optimising Envoy's generated messages and their validators.
go build -mod=mod -tags disable_pgv -gcflags='github.com/...=-N -l -dwarf=false' -o "$output" .
