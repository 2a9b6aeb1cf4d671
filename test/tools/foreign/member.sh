# Runs members for a script that sets $here and $port and then sources this file. Needs openssl.
# A member takes three ports from $port on: for clients without TLS, for clients with TLS, and for peers.
work=$(mktemp -d)
trap 'stop_member; rm -rf "$work"' EXIT

# There are two certificates because rustls refuses a server whose certificate is itself an authority.
issue() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 "$@" 2>/dev/null
}
issue -subj /CN=authority -keyout "$work/ca-key.pem" -out "$work/ca.pem"
issue -subj /CN=localhost -keyout "$work/key.pem" -out "$work/cert.pem" -CA "$work/ca.pem" -CAkey "$work/ca-key.pem" \
  -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:localhost,IP:127.0.0.1

# Starts a member with an empty store. The arguments are further flags.
start_member() {
  local plain=http://127.0.0.1:$port peer=http://127.0.0.1:$((port + 2))
  : >"$work/log"
  "$here/etcd" --data-dir="$(mktemp -d -p "$work")" --cert-file="$work/cert.pem" --key-file="$work/key.pem" \
    --listen-client-urls="$plain,https://127.0.0.1:$((port + 1))" --advertise-client-urls="$plain" \
    --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer" \
    "$@" 2>"$work/log" &
  member=$!
  until grep -q 'ready to serve client requests' "$work/log"; do
    kill -0 "$member" || { cat "$work/log"; exit 1; }
    sleep 0.1
  done
}

stop_member() {
  [ -n "${member:-}" ] || return 0
  kill "$member" 2>/dev/null || true
  wait "$member" || true
  member=
}
