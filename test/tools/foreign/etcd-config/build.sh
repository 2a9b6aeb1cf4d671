#!/usr/bin/env bash
# Builds the program that prints what one release of etcd reads from a configuration file: build.sh VERSION OUTPUT. Needs Go.
set -euo pipefail
version=$1 output=$(realpath -m "$2")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$(dirname "$0")/main.go" "$work"
cd "$work"
go mod init program 2>/dev/null
go mod edit -require="go.etcd.io/etcd/server/v3@v$version"
go build -mod=mod -o "$output" .
