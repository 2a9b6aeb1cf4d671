#!/bin/sh
# Traefik 3.7.1 generates a new RSA key and certificate for each change of a service's servers, although no router uses TLS.
#
# Traefik generates the key before it switches to the new servers. The search for primes takes a random time, and changes queue behind
# it, so a busy Traefik keeps calling a server that its registry has already removed. A default certificate in the TLS store ends this.
# The script needs micromamba and openssl.
#
# Seen, for 5 lists of servers in a row:
#   without a default certificate: 5 different certificates, rsa 2048
#   with a default certificate: 1 different certificates, rsa 2048
set -eu

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
micromamba create --yes --quiet --prefix "$dir/env" --override-channels --channel conda-forge traefik=3.7.1 >/dev/null
openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=example -keyout default.key -out default.crt 2>/dev/null
cat >check.mjs <<'JS'
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';

async function listen(answer) {
  const server = createServer((_, response) => response.end(answer()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { server, port: server.address().port };
}
let configuration = {};
const provider = await listen(() => JSON.stringify(configuration));
const front = await listen();
front.server.close();
const ask = () => fetch(`http://127.0.0.1:${front.port}/`).then((response) => response.text(), () => '');

/** Gives the service a new server, and waits until Traefik calls that server. */
async function replaceServer(name, tls) {
  const { port } = await listen(() => name);
  const routers = { orders: { rule: 'Path(`/`)', service: 'orders' } };
  const services = { orders: { loadBalancer: { servers: [{ url: `http://127.0.0.1:${port}` }] } } };
  configuration = { http: { routers, services }, tls };
  for (let attempt = 0; (await ask()) !== name; attempt++) {
    if (attempt === 600) throw new Error('Traefik did not apply the change');
    await sleep(100);
  }
}

async function readCertificate() {
  const socket = connect({ host: '127.0.0.1', port: front.port, rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const certificate = socket.getPeerX509Certificate();
  socket.destroy();
  return certificate;
}

async function report(title, tls) {
  const traefik = spawn('env/bin/traefik', [
    '--global.checkNewVersion=false', `--entryPoints.web.address=127.0.0.1:${front.port}`, '--providers.providersThrottleDuration=100ms',
    `--providers.http.endpoint=http://127.0.0.1:${provider.port}`, '--providers.http.pollInterval=200ms',
  ], { stdio: 'ignore' });
  process.on('exit', () => traefik.kill());
  const certificates = [];
  for (let i = 0; i < 5; i++) {
    await replaceServer(`${title} ${i}`, tls);
    certificates.push(await readCertificate());
  }
  traefik.kill();
  await once(traefik, 'exit');
  const different = new Set(certificates.map((certificate) => certificate.fingerprint256)).size;
  const { asymmetricKeyType, asymmetricKeyDetails } = certificates[0].publicKey;
  console.log(`${title}: ${different} different certificates, ${asymmetricKeyType} ${asymmetricKeyDetails.modulusLength}`);
}
await report('without a default certificate', undefined);
await report('with a default certificate', { stores: { default: { defaultCertificate: { certFile: 'default.crt', keyFile: 'default.key' } } } });
process.exit();
JS

seen=$(node check.mjs)
echo "$seen"
[ "$seen" = "without a default certificate: 5 different certificates, rsa 2048
with a default certificate: 1 different certificates, rsa 2048" ] || {
  echo 'Traefik behaves otherwise now' >&2
  exit 1
}
