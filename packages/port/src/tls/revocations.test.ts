import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { CertificateAuthority, type KeyPair } from '../../../../test/support/certificates.ts';
import { guardTls } from './guard.ts';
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
  await once(socket, 'data');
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
  const identity = new TlsIdentity({
    name: 'test',
    files: { ...root.issue({ name: 'server' }), ca: root.cert, crl },
    policy: POLICY,
    log: { info() {}, warn: ({ subject }) => void closed.push(subject) },
  });
  const server = createServer(identity.serverOptions);
  guardTls(server, identity, (socket) => socket.pipe(socket));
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
  return { root, middle, open, revoke, closed };
}

test('a connection stays open only until its certificate or an authority above it is revoked', {
  timeout: 20_000,
}, async (t) => {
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
