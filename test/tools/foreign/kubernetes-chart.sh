#!/usr/bin/env bash
# The chart's objects on Kubernetes' own API server, built from source, with Muster in the place of its etcd. Needs Go, and
# many minutes for the first time.
set -euo pipefail
version=${1:-1.34.1}
here=$(cd "$(dirname "$0")" && pwd)
bin=${KUBERNETES_BIN:-$here/../../../node_modules/.cache/kubernetes-$version}
if [ ! -x "$bin/kube-apiserver" ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  export GOFLAGS=-mod=mod GOWORK=off
  cd "$work"
  # Inside Kubernetes these modules are folders of the one repository; outside they have releases of their own.
  go mod init tried >/dev/null 2>&1
  source=$(go mod download -json "k8s.io/kubernetes@v$version" | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')
  go mod edit -require="k8s.io/kubernetes@v$version"
  for module in $(sed -n 's/^\s*\(k8s.io\/[a-z0-9-]*\) => .*/\1/p' "$source/go.mod"); do
    go mod edit -replace="$module=$module@v0.${version#1.}"
  done
  printf '//go:build tools\n\npackage tried\n\nimport _ "k8s.io/kubernetes/cmd/kube-apiserver/app"\n' >tools.go
  go mod tidy >/dev/null 2>&1
  mkdir -p "$bin"
  go build -o "$bin/kube-apiserver" k8s.io/kubernetes/cmd/kube-apiserver
fi
"$here/../../../node_modules/node/bin/node" "$here/../../interop/chart/main.ts" "$bin"
