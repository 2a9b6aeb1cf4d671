#!/usr/bin/env bash
# Builds the program with one release of Helm: build.sh VERSION OUTPUT. Needs Go.
set -euo pipefail
version=$1 output=$(realpath -m "$2")
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
cp "$here/main.go" .
printf 'module program\n\ngo 1.24.0\n\nrequire helm.sh/helm/v3 v%s\n' "$version" >go.mod
# Optimizing Kubernetes' generated code would take most of the time.
GOWORK=off go build -mod=mod -gcflags='k8s.io/...=-N -l -dwarf=false' -o "$output" .
