#!/usr/bin/env bash
# Every line of etcd's Go client on one member, with TLS and without. Needs Go and git.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
port=${1:-23790}
trap 'kill $member 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=127.0.0.1 \
  -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem 2>/dev/null
node "$here/../../../apps/server/src/main.ts" --data-dir=data --cert-file=cert.pem --key-file=key.pem \
  --listen-client-urls="http://127.0.0.1:$port,https://127.0.0.1:$((port + 1))" \
  --advertise-client-urls="http://127.0.0.1:$port" --listen-peer-urls="http://127.0.0.1:$((port + 2))" \
  --initial-advertise-peer-urls="http://127.0.0.1:$((port + 2))" \
  --initial-cluster="default=http://127.0.0.1:$((port + 2))" 2>log &
member=$!
until grep -q 'ready to serve' log; do
  kill -0 $member || { cat log; exit 1; }
  sleep 0.2
done

failed=0
for version in ${VERSIONS:-3.3.27 3.4.23 3.5.0 3.5.21 3.6.17 3.7.5}; do
  "$here/go-clients/build.sh" "$version" client >build.log 2>&1 || { cat build.log; exit 1; }
  plain=$(./client "http://127.0.0.1:$port") || failed=1
  secure=$(./client "https://127.0.0.1:$((port + 1))" cert.pem cert.pem key.pem) || failed=1
  echo "$version: $plain, over TLS $secure"
done
exit $failed
