#!/usr/bin/env bash
# The tests of etcd's client for Rust, which uses tonic, without TLS and with it: rust.sh [PORT].
# Needs cargo, protoc and etcdctl.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
port=${1:-23790}
source "$here/member.sh"
plain=127.0.0.1:$port secure=127.0.0.1:$((port + 1))

cargo new --quiet --vcs none "$work/fetched"
(cd "$work/fetched" && cargo add --quiet etcd-client && cargo fetch --quiet)
cp -r "$(ls -d "${CARGO_HOME:-$HOME/.cargo}"/registry/src/*/etcd-client-* | sort -V | tail -n 1)" "$work/client"
cd "$work/client"
cp tests/testing.rs "$work/testing.rs"
# One test reads /metrics from a bare socket, so it needs the port without TLS.
sed -i "s/TcpStream::connect(DEFAULT_TEST_ENDPOINT)/TcpStream::connect(\"$plain\")/" tests/client.rs

# Points the tests at an endpoint, with a call that is added to their options. Fails if their helper has changed.
aim() {
  sed -e "s/localhost:2379/$1/" -e "s|options.with_require_leader(true)|&$2|" "$work/testing.rs" >tests/testing.rs
  grep -qF "$1" tests/testing.rs
  grep -qF "with_require_leader(true)$2" tests/testing.rs
}

# Runs cargo's tests on a new member. Their authors start one with tokens that live for two seconds, and a user root.
run() {
  start_member --auth-token-ttl=2
  ETCDCTL_API=3 etcdctl --endpoints="$plain" user add root --new-user-password=rootpwd
  ETCDCTL_API=3 etcdctl --endpoints="$plain" user grant-role root root
  cargo test --features tls "$@"
  stop_member
}

run_all() {
  run --tests -- --test-threads=1
  ETCD_MAX_REQUEST_BYTES=10240 run --test client test_get_stream -- --ignored
}

aim "$plain" ''
run_all
authority="etcd_client::Certificate::from_pem(include_str!(\"$work/ca.pem\"))"
aim "$secure" ".with_tls(etcd_client::TlsOptions::new().ca_certificate($authority))"
run_all
echo 'etcd-client: ok, over TLS ok'
