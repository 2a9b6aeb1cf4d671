import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs, { copyFileSync, readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { type AddressInfo, connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { connect, createServer } from 'node:tls';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../../../test/support/at-exit.ts';
import { CertificateAuthority, type KeyPair } from '../../../../test/support/certificates.ts';
import { acceptTls } from './acceptor.ts';
import { TlsIdentity } from './identity.ts';

/** Longer than the identity waits between two looks at its files. */
const NEXT_LOOK_MS = 250;

test('every server of an identity shows the renewed certificate, whoever saw first that it is new', async () => {
  const { ca, use, identity } = renewable();
  const servers = await Promise.all(
    [1, 2].map(async () => {
      const server = createServer(identity.serverOptions);
      acceptTls(server, identity, (socket) => socket.end());
      server.listen(0, '127.0.0.1');
      await once(server, 'listening');
      return server;
    }),
  );
  const shown = (server: (typeof servers)[number]) =>
    shownName((server.address() as AddressInfo).port, ca.cert);
  assert.deepEqual(await Promise.all(servers.map(shown)), ['old', 'old']);
  use(ca.issue({ name: 'renewed' }));
  await new Promise((resolve) => setTimeout(resolve, NEXT_LOOK_MS));
  // Dialling sees it first.
  assert.ok(identity.clientOptions.secureContext);
  assert.deepEqual(await Promise.all(servers.map(shown)), ['renewed', 'renewed']);
  for (const server of servers) server.close();
});

test('an expected client does not wait behind the handshakes of many other addresses', {
  skip: process.platform !== 'linux' && 'needs all of 127.0.0.0/8',
}, async () => {
  const { identity } = renewable();
  const server = createServer(identity.serverOptions);
  acceptTls(server, identity, () => {}, { isExpected: ({ remoteAddress }) => remoteAddress === '127.0.0.1' });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const hello = await new Promise<Buffer>((write) => connect({ socket: new Duplex({ read() {}, write }) }));
  const addresses = [...Array.from({ length: 100 }, (_, i) => `127.0.9.${i + 1}`), '127.0.0.1'];
  const sockets = [];
  for (const localAddress of addresses) {
    const socket = connectTcp({ port, host: '127.0.0.1', localAddress });
    await Promise.all([once(socket, 'connect'), once(server, 'connection')]);
    sockets.push(socket);
  }
  const answered: unknown[] = [];
  await Promise.all(
    sockets.map(async (socket) => {
      socket.write(hello);
      await once(socket, 'data');
      answered.push(socket.localAddress);
    }),
  );
  for (const socket of sockets) socket.destroy();
  server.close();
  assert.notEqual(answered.at(-1), '127.0.0.1');
});

test('renewed files that no descriptor was left to read are read later', async (t) => {
  const { ca, use, identity } = renewable();
  use(ca.issue({ name: 'renewed' }));
  const missing = t.mock.method(fs, 'readFileSync', () => {
    throw Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  });
  syncBuiltinESMExports();
  await new Promise((resolve) => setTimeout(resolve, NEXT_LOOK_MS));
  identity.refresh();
  missing.mock.restore();
  syncBuiltinESMExports();
  assert.equal(missing.mock.callCount(), 1);
  assert.equal(identity.edition, 0);
  await new Promise((resolve) => setTimeout(resolve, NEXT_LOOK_MS));
  identity.refresh();
  assert.equal(identity.edition, 1);
});

test('certificates that are over, soon over or not valid yet are named in the log, at the start and when renewed', async (t) => {
  const day = 86_400_000;
  const now = Math.trunc(Date.now() / 1000) * 1000;
  const at = (days: number) => new Date(now + days * day);
  const { ca, use, identity, own, warnings } = renewable({ validFrom: at(-400), validTo: at(-2) });
  const said = (text: RegExp, file: string, validTo: Date) => {
    const [fields, words] = warnings.shift() ?? [];
    assert.match(String(words), text);
    assert.deepEqual([fields?.file, fields?.validTo], [file, validTo.toISOString()]);
    assert.equal(warnings.length, 0);
  };
  said(/^our certificate has expired: .*renewed/, own, at(-2));
  const renew = async (validFrom: Date, validTo: Date) => {
    use(ca.issue({ name: 'renewed', validFrom, validTo }));
    await new Promise((resolve) => setTimeout(resolve, NEXT_LOOK_MS));
    identity.refresh();
  };
  await renew(at(1), at(300));
  said(/^our certificate is not valid yet: .*clocks/, own, at(300));
  await renew(at(-300), at(20));
  said(/^our certificate expires soon: renew it/, own, at(20));
  await renew(at(-1), at(30));
  assert.equal(warnings.length, 0);
  const end = at(30);
  t.mock.timers.enable({ apis: ['Date'], now: end.getTime() - day });
  for (let i = 0; i < 2; i++) {
    await new Promise((resolve) => setTimeout(resolve, NEXT_LOOK_MS));
    identity.refresh();
  }
  // That of the authority ends at the same time.
  const files = warnings.splice(0).map(([fields, words]) => [fields.file, /expires soon/.test(words)]);
  assert.deepEqual(files, [
    [own, true],
    [ca.cert, true],
  ]);
});

test('what the other side has against a certificate is said in words', {
  // Node's own client closes the connection without an alert.
  skip: spawnSync('openssl', ['version']).status !== 0 && 'needs openssl',
}, async () => {
  const ca = new CertificateAuthority();
  const { identity, warnings } = renewable(
    { validFrom: new Date('2020-01-01'), validTo: new Date('2021-01-01') },
    ca,
  );
  warnings.length = 0;
  const server = createServer(identity.serverOptions);
  acceptTls(server, identity, (socket) => socket.end());
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const refused = new Promise((resolve) => server.on('connection', (socket) => socket.on('close', resolve)));
  await promisify(execFile)('openssl', [
    ...['s_client', '-connect', `127.0.0.1:${port}`, '-CAfile', ca.cert, '-verify_return_error'],
  ]).catch(() => {});
  await refused;
  const reasons = warnings.map(([fields]) => fields.reason);
  assert.deepEqual(reasons, ['the other side refuses our certificate: it has expired, or is not valid yet']);
  server.close();
});

/** An identity whose files are replaced by `use`. */
function renewable(
  dates: { readonly validFrom?: Date; readonly validTo?: Date } = {},
  ca = new CertificateAuthority(),
): {
  readonly ca: CertificateAuthority;
  readonly use: (pair: KeyPair) => void;
  readonly identity: TlsIdentity;
  readonly own: string;
  readonly warnings: [fields: Readonly<Record<string, unknown>>, text: string][];
} {
  const warnings: [fields: Readonly<Record<string, unknown>>, text: string][] = [];
  const directory = temporaryDirectory('guard');
  const files = { cert: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };
  const use = (pair: KeyPair) => {
    copyFileSync(pair.cert, files.cert);
    copyFileSync(pair.key, files.key);
  };
  use(ca.issue({ name: 'old', ...dates }));
  const identity = new TlsIdentity({
    name: 'test',
    files: { ...files, ca: ca.cert },
    policy: {
      requireCertificate: false,
      certificateNames: false,
      allowedNames: [],
      allowedHosts: [],
      cipherSuites: [],
      minVersion: 'TLSv1.2',
      maxVersion: undefined,
      trustAnyServer: false,
    },
    log: { info: () => {}, warn: (...line) => void warnings.push(line) },
  });
  return { ca, use, identity, own: files.cert, warnings };
}

async function shownName(port: number, ca: string): Promise<string | string[] | undefined> {
  const socket = connect({ port, host: '127.0.0.1', ca: readFileSync(ca) });
  await once(socket, 'secureConnect');
  const { CN } = socket.getPeerCertificate().subject;
  socket.destroy();
  return CN;
}
