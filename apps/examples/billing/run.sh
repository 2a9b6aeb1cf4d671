#!/bin/sh
# Runs one of the five programs. In production, `musterd init service` takes the same words.
export PGHOST=127.0.0.1 PGPORT=6432 PGDATABASE=shop

case "$1" in
api)
  exec musterd run api --config shared,db --health /actuator/health -- java Api
  ;;
mailer)
  exec musterd run mailer --worker --config shared,db -- python3 -u mailer.py
  ;;
billing)
  exec musterd run billing --job --config shared,db -- sh billing.sh
  ;;
pool)
  exec musterd run pool --scheme tcp --port 6432 --config-reload SIGHUP \
    --config pool=pgbouncer.ini --config pool-users=users.txt \
    -- sh -c 'cd "$MUSTER_CONFIG_DIR" && exec pgbouncer pgbouncer.ini'
  ;;
metrics)
  exec musterd run metrics --port 9090 --health /-/ready --upstream api=8081 --config-reload SIGHUP \
    --config metrics=prometheus.yml --config-check 'promtool check config "$MUSTER_CONFIG_FILE"' \
    -- prometheus --config.file '$MUSTER_CONFIG_FILE' --web.listen-address 127.0.0.1:9090
  ;;
*)
  echo 'expected api, mailer, billing, pool or metrics' >&2
  exit 2
  ;;
esac
