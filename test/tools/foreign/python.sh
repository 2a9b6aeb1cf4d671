#!/usr/bin/env bash
# Python clients that Debian does not have, and the newest grpcio, without TLS and with it: python.sh [PORT]. Needs pip.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
port=${1:-23790}
source "$here/member.sh"
python3 -m pip install -q --target "$work/python" aetcd==1.0.0 etcd3-py==0.1.6 grpcio

# These variables would override the authority that etcd3-py is given.
unset REQUESTS_CA_BUNDLE CURL_CA_BUNDLE

# Runs a client on a new member. The arguments are its name, the port, and for TLS the authority's file.
run() {
  start_member
  echo -n "$1${3:+ over TLS}: "
  PYTHONPATH=$work/python timeout 60 python3 "$here/python-clients/$1_client.py" 127.0.0.1 "${@:2}"
  stop_member
}

# aetcd has no option for TLS.
run aetcd "$port"
for client in etcd3py grpcio; do
  run "$client" "$port"
  run "$client" $((port + 1)) "$work/ca.pem"
done
