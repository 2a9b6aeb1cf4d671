/**
 * `node test/tools/bench/logins/main.ts [--gateway] [--rounds 150]`
 *
 * Measures lookups a second over TLS with a certificate and with an OIDC token, as ratios to those with a password's token, in turn on
 * one server. With `--gateway` that is a gateway in front of the member.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { parseArgs } from 'node:util';
import { applyAccess } from '../../../support/access.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { post } from '../../../support/etcd-json.ts';
import { makeGateway } from '../../../support/gateway.ts';
import { startMuster } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';
import { AUDIENCE, startIssuer } from '../../../support/token-issuer.ts';
import { until } from '../../../support/until.ts';
import { addUsers, PASSWORD } from '../../../support/users.ts';
import { formatPairs } from '../compare.ts';

const CONNECTIONS = 50;
/** A shared machine changes its speed within seconds, so the logins alternate quickly. */
const ROUND_MS = 100;
const WARM_UP_ROUNDS = 40;

const { values } = parseArgs({
  options: { gateway: { type: 'boolean', default: false }, rounds: { type: 'string', default: '150' } },
});
const [plain, port, health] = (await freePorts(3)) as [number, number, number];
const [store, url] = [`http://127.0.0.1:${plain}`, `https://127.0.0.1:${port}`];
const authority = new CertificateAuthority();
const own = authority.issue({ name: 'server' });
const tls = [
  `--cert-file=${own.cert}`,
  `--key-file=${own.key}`,
  `--trusted-ca-file=${authority.cert}`,
  '--client-cert-auth',
  '--client-cert-optional',
];
const listening = values.gateway
  ? [`--listen-client-urls=${store}`]
  : [`--listen-client-urls=${store},${url}`, ...tls];
const muster = await startMuster(1, { flags: [`--advertise-client-urls=${store}`, ...listening] });
const gateway = makeGateway(
  health,
  [store],
  [`--listen-urls=http://127.0.0.1:${health},${url}`, `--token-user=root:${PASSWORD}`, ...tls],
);
const issuer = await startIssuer();
const stack = new DisposableStack();

/** A client of its own, because one that parses responses would be slower than the server. */
async function openClient(options: ConnectionOptions, token?: string) {
  const authorization = token ? `Authorization: Bearer ${token}\r\n` : '';
  const request = Buffer.from(
    `GET /v1/services/orders/instances HTTP/1.1\r\nHost: muster\r\n${authorization}\r\n`,
  );
  const open = async () => {
    const socket = connect({ host: '127.0.0.1', port, ca: readFileSync(authority.cert), ...options });
    stack.defer(() => socket.destroy());
    await once(socket, 'secureConnect');
    return socket;
  };
  // The connections stay open, or a round would pay for closing those of the round before.
  const sockets = await Promise.all(Array.from({ length: CONNECTIONS }, open));
  return async (): Promise<number> => {
    const startMs = performance.now();
    let done = 0;
    const keepAsking = (socket: TLSSocket) =>
      new Promise((resolve) => {
        const take = (chunk: Buffer) => {
          const head = chunk.toString('latin1', 0, 12);
          if (!head.startsWith('HTTP/')) return;
          assert.equal(head, 'HTTP/1.1 200');
          done++;
          if (performance.now() - startMs < ROUND_MS) socket.write(request);
          else resolve(socket.off('data', take));
        };
        assert.ok(socket.writable, 'the server has closed a connection');
        socket.on('data', take).write(request);
      });
    await Promise.all(sockets.map(keepAsking));
    return (1000 * done) / (performance.now() - startMs);
  };
}

try {
  for (const id of ['a', 'b', 'c']) {
    const value = btoa('{"address":"10.0.0.1","port":80}');
    await post(store, '/v3/kv/put', { key: btoa(`/muster/default/services/orders/${id}`), value });
  }
  await addUsers(store, 'READ', 'shop/');
  const subject = 'system:serviceaccount:shop:shop';
  const issuers = [
    { url: issuer.url, audience: AUDIENCE, rules: [{ claim: 'sub', value: subject, service: 'shop' }] },
  ];
  await applyAccess(store, { services: { shop: { calls: ['orders'] } }, issuers }, `--user=root:${PASSWORD}`);
  if (values.gateway) await gateway.start();
  const login = await until(() => post(store, '/v3/auth/authenticate', { name: 'shop', password: PASSWORD }));
  const { cert, key } = authority.issue({ name: 'shop' });
  const named = (name: string) => ({ name, uid: crypto.randomUUID() });
  // The claims of a pod's token, which make it about 1 KB long.
  const pod = {
    namespace: 'shop',
    node: named('node-1'),
    pod: named('shop-5d8f7c9b6-x2x7z'),
    serviceaccount: named('shop'),
  };
  const clients = [
    await openClient({}, (login as { token: string }).token),
    await openClient({ cert: readFileSync(cert), key: readFileSync(key) }),
    await openClient({}, await issuer.sign({ sub: subject, 'kubernetes.io': pod })),
  ];
  const series: number[][] = [[], [], []];
  for (let round = -WARM_UP_ROUNDS; round < Number(values.rounds); round++) {
    for (let i = 0; i < clients.length; i++) {
      const side = (round + i + WARM_UP_ROUNDS) % clients.length;
      const rate = await clients[side]?.();
      if (round >= 0) series[side]?.push(rate as number);
    }
  }
  const [password = [], certificate = [], token = []] = series;
  console.log("| lookups a second | a password's token | this login | ratio |\n|---|---|---|---|");
  console.log(`| certificate | ${formatPairs(password, certificate)} |`);
  console.log(`| OIDC token | ${formatPairs(password, token)} |`);
} finally {
  stack.dispose();
  await Promise.all([gateway.stop('SIGKILL'), muster.close()]);
}
