#!/usr/bin/env bash
# Builds a program with one release of etcd's client: build.sh VERSION OUTPUT. Needs Go.
set -euo pipefail
version=$1 output=$(realpath -m "$2")
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export GOFLAGS="${GOFLAGS:-} -mod=mod" GOWORK=off
cd "$work"
cp "$here/client.go" .
go mod init client 2>/dev/null
# Up to 3.4 the client is a part of the server's module, which says little or nothing about the releases it needs.
case $version in
3.3.*)
  sed -i 's|go.etcd.io/etcd/client/v3|github.com/coreos/etcd/clientv3|' client.go
  go mod edit -require="github.com/coreos/etcd@v$version+incompatible" -require=google.golang.org/grpc@v1.26.0 \
    -replace=google.golang.org/grpc=google.golang.org/grpc@v1.26.0 \
    -replace=github.com/coreos/bbolt=go.etcd.io/bbolt@v1.3.6
  ;;
3.4.*)
  # No proxy has it by its tag, which Go takes for one of another module.
  git clone -q --depth 1 --branch "v$version" "${ETCD_REPOSITORY:-https://github.com/etcd-io/etcd}" etcd
  sed -i 's|go.etcd.io/etcd/client/v3|go.etcd.io/etcd/clientv3|' client.go
  go mod edit -require=go.etcd.io/etcd@v0.0.0 -replace="go.etcd.io/etcd=$work/etcd" \
    -replace=google.golang.org/grpc=google.golang.org/grpc@v1.26.0
  ;;
*) go mod edit -require="go.etcd.io/etcd/client/v3@v$version" ;;
esac
go mod tidy
go build -o "$output" .
