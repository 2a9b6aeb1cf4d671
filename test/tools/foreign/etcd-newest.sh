#!/usr/bin/env bash
# Builds etcd, or its etcdctl, out of its Go modules, where Debian's is too old: etcd-newest.sh VERSION OUTPUT [etcdctl].
# Needs Go.
set -euo pipefail
version=$1 output=$(realpath -m "$2") program=${3:-etcd}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
case $program in
etcd) module=server package=etcdmain call='etcdmain.Main(os.Args)' import='import "os"' ;;
etcdctl) module=etcdctl package=ctlv3 call='ctlv3.MustStart()' import= ;;
esac
cat >main.go <<GO
package main

import "go.etcd.io/etcd/$module/v3/$package"
$import

func main() { $call }
GO
# Without the `go` line that this writes, Go would fetch the manifests of thousands of modules that it does not need.
go mod init program 2>/dev/null
go mod edit -require="go.etcd.io/etcd/$module/v3@v$version"
go build -mod=mod -o "$output" .
