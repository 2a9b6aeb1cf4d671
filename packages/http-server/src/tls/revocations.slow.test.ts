import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { CertificateAuthority, type KeyPair, VALIDITY_MS } from '../../../../test/support/certificates.ts';
import { acceptTls } from './acceptor.ts';
import { TlsIdentity } from './identity.ts';

const POLICY = {
  requireCertificate: true,
  certificateNames: true,
  allowedNames: [],
  allowedHosts: [],
  cipherSuites: [],
  minVersion: 'TLSv1.2',
  maxVersion: undefined,
  trustAnyServer: false,
} as const;

async function echoes(socket: TLSSocket): Promise<TLSSocket> {
  socket.write('?');
  await Promise.race([once(socket, 'data'), once(socket, 'close').then(() => assert.fail('closed'))]);
  return socket;
}

/** An echo server that trusts a root, and has its list and that of an intermediate authority. */
async function serve(t: TestContext) {
  const root = new CertificateAuthority();
  const middle = new CertificateAuthority('middle', { by: root });
  const crl = join(root.directory, 'lists.pem');
  const lists = [readFileSync(root.revoke()), readFileSync(middle.revoke())];
  writeFileSync(crl, Buffer.concat(lists));
  const closed: unknown[] = [];
  const files = { ...root.issue({ name: 'server' }), ca: root.cert, crl };
  const identity = new TlsIdentity({
    name: 'test',
    files,
    policy: POLICY,
    log: { info() {}, warn: ({ subject }) => void closed.push(subject) },
  });
  const server = createServer(identity.serverOptions);
  acceptTls(server, identity, (socket) => socket.pipe(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const open = ({ cert, key }: KeyPair) => {
    const { port } = server.address() as AddressInfo;
    const shown = {
      cert: Buffer.concat([readFileSync(cert), readFileSync(middle.cert)]),
      key: readFileSync(key),
    };
    const socket = connect({ port, host: '127.0.0.1', ca: readFileSync(root.cert), ...shown });
    t.after(() => socket.destroy());
    return echoes(socket.on('error', () => {}));
  };
  /** Resolves when `socket` has closed. No new connection prompts the server to look at the file. */
  const revoke = (by: CertificateAuthority, cert: string, socket: TLSSocket) => {
    lists.push(readFileSync(by.revoke(cert)));
    writeFileSync(crl, Buffer.concat(lists));
    return new Promise((resolve) => socket.once('close', resolve));
  };
  return { root, middle, open, revoke, closed, files };
}

test('a connection stays open only until its certificate or an authority above it is revoked', async (t) => {
  const { root, middle, open, revoke, closed } = await serve(t);
  const stolen = root.issue({ name: 'stolen' });
  const thief = await open(stolen);
  const below = await open(middle.issue({ name: 'below' }));
  // This client also shows the intermediate authority, although its certificate does not depend on it.
  const honest = await open(root.issue({ name: 'honest' }));
  await revoke(root, stolen.cert, thief);
  await echoes(below);
  await revoke(root, middle.cert, below);
  await echoes(honest);
  assert.deepEqual(closed, ['stolen', 'below']);
});

test('of two lists from the same second the higher number counts, wherever it stands', async (t) => {
  const { root, open, files } = await serve(t);
  const stolen = root.issue({ name: 'stolen' });
  const thief = await open(stolen);
  const issued = new Date();
  const older = readFileSync(root.revocationList(issued));
  root.revoke(stolen.cert);
  writeFileSync(files.crl, Buffer.concat([readFileSync(root.revocationList(issued)), older]));
  await new Promise((resolve) => thief.once('close', resolve));
  await assert.rejects(open(stolen));
});

test('a new list is used while the key file is unusable', async (t) => {
  const { root, open, revoke, files } = await serve(t);
  const stolen = root.issue({ name: 'stolen' });
  const thief = await open(stolen);
  writeFileSync(files.key, readFileSync(stolen.key));
  await revoke(root, stolen.cert, thief);
  await open(root.issue({ name: 'honest' }));
});

test('a file that cannot even be looked up does not end the process', async (t) => {
  const { root, open, revoke, files } = await serve(t);
  const stolen = root.issue({ name: 'stolen' });
  const thief = await open(stolen);
  // A loop of links fails like a directory without permission, and does so for root too.
  rmSync(files.key);
  symlinkSync(files.key, files.key);
  await revoke(root, stolen.cert, thief);
});

test('a list is reported before and after it expires, once for each authority', (t) => {
  const root = new CertificateAuthority('root');
  const issuedMs = new Date().setMilliseconds(0);
  const endMs = issuedMs + VALIDITY_MS;
  const crl = root.revocationList(new Date(issuedMs));
  const old = readFileSync(crl);
  const warningsAt = (nowMs: number) => {
    const said: string[] = [];
    const warn = ({ file, subject, validTo }: Record<string, unknown>, text: string) => {
      if (file === crl) said.push(`${subject} ${Date.parse(String(validTo)) - endMs} ${text.split(':')[0]}`);
    };
    const now = t.mock.method(Date, 'now', () => nowMs);
    new TlsIdentity({
      name: 'test',
      files: { ca: root.cert, crl },
      policy: POLICY,
      log: { info() {}, warn },
    });
    now.mock.restore();
    return said;
  };
  assert.deepEqual(warningsAt(Date.now()), []);
  assert.deepEqual(warningsAt(endMs - 1000), ['root 0 a revocation list expires soon']);
  assert.deepEqual(warningsAt(endMs + 1000), ['root 0 a revocation list has expired']);
  writeFileSync(crl, Buffer.concat([old, old]));
  assert.equal(warningsAt(endMs + 1000).length, 1);
});

const derOf = (pem: Buffer) => Buffer.from(pem.toString().replace(/-----[^-]+-----/g, ''), 'base64');

function load(ca: string, crl: string, ...parts: Buffer[]): void {
  writeFileSync(crl, Buffer.concat(parts));
  new TlsIdentity({ name: 'test', files: { ca, crl }, policy: POLICY, log: { info() {}, warn() {} } });
}

test('a list in DER is read whatever its length is', () => {
  const root = new CertificateAuthority();
  const crl = root.revoke();
  const der = derOf(readFileSync(crl));
  // Loading checks no signature, so one of any length can replace it. It follows the identifier of ECDSA with SHA-256.
  const grown = (bytes: number) => {
    const signed = der.subarray(der[1] === 0x81 ? 3 : 4, der.lastIndexOf('2a8648ce3d040302', -1, 'hex') + 8);
    const body = Buffer.concat([signed, Buffer.of(3, 64 + bytes), Buffer.alloc(64 + bytes)]);
    const length = body.length < 256 ? [0x81, body.length] : [0x82, body.length >> 8, body.length & 255];
    return Buffer.concat([Buffer.of(0x30, ...length), body]);
  };
  for (let bytes = 0; bytes < 50; bytes++) load(root.cert, crl, grown(bytes));
});

for (const [first, second] of [
  ['DER', 'DER'],
  ['PEM', 'DER'],
  ['DER', 'PEM'],
]) {
  test(`a list in ${second} counts behind one in ${first}`, async (t) => {
    const { root, open, files } = await serve(t);
    const stolen = root.issue({ name: 'stolen' });
    const thief = await open(stolen);
    const as = (format: unknown, file: string) =>
      format === 'DER' ? derOf(readFileSync(file)) : readFileSync(file);
    writeFileSync(files.crl, Buffer.concat([as(first, root.revoke()), as(second, root.revoke(stolen.cert))]));
    await new Promise((resolve) => thief.once('close', resolve));
    await assert.rejects(open(stolen));
    await open(root.issue({ name: 'honest' }));
  });
}

test('a file of lists may hold comments, but no list that was cut short', () => {
  const root = new CertificateAuthority();
  const crl = root.revoke();
  const pem = readFileSync(crl);
  load(root.cert, crl, Buffer.from('0 revoked\r\n# révoqués\n'), pem, readFileSync(root.cert), pem);
  for (const cut of [pem.subarray(0, 100), derOf(pem).subarray(0, -1)])
    assert.throws(
      () => load(root.cert, crl, pem, cut),
      /crl\.pem.*expected whole revocation lists in PEM or DER/,
    );
  assert.throws(() => load(root.cert, crl), /expected whole revocation lists/);
});
