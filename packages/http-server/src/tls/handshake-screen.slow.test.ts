import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect as connectTcp } from 'node:net';
import { Duplex } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { type ConnectionOptions, connect, createServer, type TLSSocket } from 'node:tls';
import { deflateSync } from 'node:zlib';
import { MemoryBudget } from '@muster/admission';
import { CertificateAuthority, type KeyPair } from '../../../../test/support/certificates.ts';
import { until } from '../../../../test/support/until.ts';
import { acceptTls } from './acceptor.ts';
import { chainRefusal } from './chain.ts';
import { HandshakeScreen } from './handshake-screen.ts';
import { TlsIdentity } from './identity.ts';

const root = new CertificateAuthority('root');
const middle = new CertificateAuthority('middle', { by: root });
const other = new CertificateAuthority('other');
const own = root.issue({ name: 'server' });
const ann = middle.issue({ name: 'ann' });

const VERSIONS: readonly ConnectionOptions[] = [
  { maxVersion: 'TLSv1.2' },
  { ciphers: 'TLS_AES_128_GCM_SHA256' },
  { ciphers: 'TLS_AES_256_GCM_SHA384' },
  { ciphers: 'TLS_CHACHA20_POLY1305_SHA256' },
];

/** Starts a server. `outcome` connects, and returns `admitted` or the reason that the server logged. */
async function serve(t: TestContext, requireCertificate = true, budget = new MemoryBudget()) {
  const events = new EventEmitter();
  const identity = new TlsIdentity({
    name: 'client port',
    files: { ...own, ca: root.cert },
    policy: {
      requireCertificate,
      allowedNames: [],
      allowedHosts: [],
      cipherSuites: [],
      minVersion: 'TLSv1.2',
      maxVersion: undefined,
      trustAnyServer: false,
      certificateNames: true,
    },
    log: { info() {}, warn: ({ reason }) => void events.emit('outcome', reason) },
  });
  const server = createServer(identity.serverOptions);
  acceptTls(server, identity, (socket) => events.emit('outcome', 'admitted', socket), { budget });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const dial = (options: ConnectionOptions): TLSSocket => {
    const client = connect({ port, host: '127.0.0.1', rejectUnauthorized: false, ...options });
    t.after(() => client.destroy());
    return client.on('error', () => {});
  };
  const outcome = async (options: ConnectionOptions): Promise<string> => {
    dial(options);
    return (await once(events, 'outcome'))[0];
  };
  return { port, identity, events, dial, outcome };
}

function shown(pair: KeyPair, ...behind: readonly string[]): ConnectionOptions {
  const cert = [pair.cert, ...behind].map((file) => readFileSync(file, 'utf8')).join('');
  return { cert, key: readFileSync(pair.key) };
}

test('a chain of an unknown authority is refused before OpenSSL has checked its signatures', async (t) => {
  const { identity, outcome } = await serve(t);
  const verified = t.mock.method(identity, 'admits');
  const unknown = shown(other.issue({ name: 'unknown' }), other.cert);
  for (const version of VERSIONS) {
    assert.match(await outcome({ ...unknown, ...version }), /an authority that is not trusted/);
    assert.match(await outcome({ ...shown(ann), ...version }), /an unknown authority/);
  }
  assert.equal(verified.mock.callCount(), 0);
  for (const version of VERSIONS)
    assert.equal(await outcome({ ...shown(ann, middle.cert), ...version }), 'admitted');
  assert.equal(verified.mock.callCount(), VERSIONS.length);
});

test('a genuine chain may be untidy, but nothing foreign may come before its authorities', async (t) => {
  const { outcome } = await serve(t);
  assert.equal(await outcome(shown(ann, ann.cert, root.cert, middle.cert)), 'admitted');
  assert.equal(await outcome(shown(ann, middle.cert, other.cert, root.cert)), 'admitted');
  assert.match(
    await outcome(shown(ann, other.cert, middle.cert)),
    /certificate 2 of the chain does not belong/,
  );
  assert.match(await outcome(shown(ann, ...Array(10).fill(middle.cert))), /more than 10 certificates/);
  const dates = { validFrom: new Date('2020-01-01'), validTo: new Date('2021-01-01') };
  const old = new CertificateAuthority('old', { by: root, ...dates });
  assert.match(
    await outcome(shown(old.issue({ name: 'bob' }), old.cert)),
    /intermediate authority .* has expired/,
  );
});

test('a listed authority whose own issuer is not listed cannot bring in a chain of unknown issuers', () => {
  const parsed = (file: string) => new X509Certificate(readFileSync(file));
  const [top, listed, unknown] = [parsed(root.cert), parsed(middle.cert), parsed(other.cert)];
  assert.match(chainRefusal([listed, unknown], [listed], Date.now()) ?? '', /not trusted/);
  assert.equal(chainRefusal([listed], [top, listed], Date.now()), undefined);
  assert.equal(chainRefusal([top], [top], Date.now()), undefined);
});

test('a handshake is understood if it arrives byte by byte, and after a second hello', async (t) => {
  const { port, outcome } = await serve(t);
  for (const version of VERSIONS.slice(0, 2)) {
    const tcp = connectTcp({ port, host: '127.0.0.1', noDelay: true });
    t.after(() => tcp.destroy());
    const write = async (chunk: Buffer): Promise<void> => {
      for (const byte of chunk) await nextIteration(tcp.write(Buffer.of(byte)));
    };
    const socket = new Duplex({ read() {}, write: (chunk, _, done) => void write(chunk).then(() => done()) });
    tcp.on('data', (chunk) => socket.push(chunk)).on('error', () => {});
    assert.equal(await outcome({ ...shown(ann, middle.cert), ...version, socket }), 'admitted');
  }
  // The server does not have the first group, so it asks for a key of the second.
  assert.equal(await outcome({ ...shown(ann, middle.cert), ecdhCurve: 'ffdhe4096:P-256' }), 'admitted');
});

test('large handshakes are charged, and those that no real client sends are refused', async (t) => {
  const budget = new MemoryBudget();
  const { port, outcome } = await serve(t, false, budget);
  const ALPNProtocols = Array.from({ length: 100 }, (_, i) => String(i).padEnd(200, 'x'));
  assert.match(await outcome({ ALPNProtocols }), /the TLS hello has \d+ bytes, and at most 16384/);
  const tcp = connectTcp(port, '127.0.0.1');
  tcp.write(record(message(1, Buffer.alloc(12_000)).subarray(0, 100)));
  await until(() => budget.used >= 12_000);
  tcp.destroy();
  await until(() => budget.used === 0);
  const hosts = Array.from({ length: 700 }, (_, i) => `${String(i).padEnd(50, 'x')}.example`);
  const mutual = await serve(t);
  assert.match(await mutual.outcome(shown(root.issue({ name: 'wide', hosts }))), /chain has \d+ bytes/);
  assert.equal(
    await mutual.outcome(shown(root.issue({ name: 'wide', hosts: hosts.slice(300) }))),
    'admitted',
  );
});

test('records that are slow to read are spread over event-loop iterations', async (t) => {
  const { events, dial } = await serve(t, false);
  const client = dial({});
  const [, socket] = (await once(events, 'outcome')) as [string, TLSSocket];
  const records = 120;
  let read = 0;
  // Node delivers several records in one event.
  socket.on('data', ({ length }: Buffer) => {
    read += length / 512;
    for (const end = performance.now() + length / 512; performance.now() < end;);
  });
  client.setMaxSendFragment(512);
  client.write(Buffer.alloc(512 * records));
  for (let before = 0; read < records; before = read) {
    await nextIteration();
    assert.ok(read - before <= records / 2, `${read - before} records in one event-loop iteration`);
  }
});

test('a record that cannot be decrypted ends an established connection', async (t) => {
  const { port, events, dial } = await serve(t, false);
  const tcp = connectTcp(port, '127.0.0.1');
  const socket = new Duplex({ read() {}, write: (chunk, _, done) => void tcp.write(chunk, done) });
  tcp.on('data', (chunk) => socket.push(chunk)).on('error', () => {});
  t.after(() => tcp.destroy());
  dial({ socket });
  const [, secure] = (await once(events, 'outcome')) as [string, TLSSocket];
  secure.resume();
  tcp.write(record(Buffer.alloc(40), 23));
  await new Promise((resolve) => secure.once('close', resolve));
});

test('a compressed chain is checked too, and nothing else may take the place of a chain', () => {
  const entry = sized(new X509Certificate(readFileSync(ann.cert)).raw);
  const list = sized(entry);
  const compressed = Buffer.concat([Buffer.of(0, 1), sized(list).subarray(0, 3), sized(deflateSync(list))]);
  const pass = (bytes: Buffer) => new HandshakeScreen(([first]) => `saw ${first?.subject}`).pass(bytes);
  assert.throws(() => pass(record(message(11, list))), /saw CN=ann/);
  assert.throws(() => pass(record(message(25, compressed))), /saw CN=ann/);
  assert.throws(() => pass(record(message(11, sized(sized(Buffer.from('text')))))), /cannot be read/);
  assert.throws(() => pass(record(message(16, list))), /malformed/);
  assert.throws(() => pass(record(message(11, list), 23)), /malformed/);
});

function sized(bytes: Buffer): Buffer {
  return Buffer.concat([Buffer.of(bytes.length >> 16, bytes.length >> 8, bytes.length), bytes]);
}

function message(type: number, body: Buffer): Buffer {
  return Buffer.concat([Buffer.of(type), sized(body)]);
}

function record(body: Buffer, type = 22): Buffer {
  return Buffer.concat([Buffer.of(type, 3, 3), sized(body).subarray(1)]);
}
