#!/usr/bin/env bash
# Builds a caller that finds services over xDS with one release of grpc-go: build.sh VERSION OUTPUT [PROGRAM]. Needs Go.
# PROGRAM is a folder with another main.go, or the import path of one of grpc-go's own programs.
set -euo pipefail
version=$1 output=$(realpath -m "$2")
program=${3:-$(dirname "$0")}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
if [ -d "$program" ]; then
  cp "$program/main.go" "$work"
  program=.
fi
cd "$work"
go mod init client 2>/dev/null
go mod edit -require="google.golang.org/grpc@v$version"
# Most of the time would go into optimising Envoy's generated messages and their validators.
go build -mod=mod -tags disable_pgv -gcflags='github.com/...=-N -l -dwarf=false' -o "$output" "$program"
