#!/usr/bin/env bash
# Kubernetes' own integration tests: its API server, built from source, before Muster in the place of etcd. Needs Go.
set -euo pipefail
version=${1:-1.37.2}
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export GOFLAGS=-mod=mod PATH="$here:$PATH"
cd "$work"

# Inside Kubernetes these modules are folders of the one repository; outside they have releases of their own.
go mod init tried >/dev/null 2>&1
source=$(go mod download -json "k8s.io/kubernetes@v$version" | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')
go mod edit -require="k8s.io/kubernetes@v$version"
for module in $(sed -n 's/^\s*\(k8s.io\/[a-z0-9-]*\) => .*/\1/p' "$source/go.mod"); do
  go mod edit -replace="$module=$module@v0.${version#1.}"
done

# Runs the tests of a package where its files are; they start etcd as they find it on the PATH.
try() {
  local package=$1 failed=0
  shift
  printf '//go:build tools\n\npackage tried\n\nimport _ "k8s.io/kubernetes/test/integration/%s"\n' "$package" >tools.go
  go mod tidy >/dev/null 2>&1
  go test -c -o "$work/$package.test" "k8s.io/kubernetes/test/integration/$package"
  cd "$source/test/integration/$package"
  "$work/$package.test" -test.v "$@" >"$work/log" 2>&1 || failed=$?
  cd "$work"
  grep -E '^(--- |panic)' "$work/log"
  [ "$failed" = 0 ] && return
  grep -Ev '^[IWE][0-9]{4} ' "$work/log" | tail -n 100
  exit "$failed"
}

# This one compares with files that are not part of the released module.
try etcd -test.skip TestEtcdStoragePath
try apimachinery
try apiserver -test.run 'List|Watch|Chunking|Transform|Conflict|MaxResourceSize|HealthHandler$|StorageVersion'
