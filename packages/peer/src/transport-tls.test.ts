import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFileSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { connect as connectTls } from 'node:tls';
import type { TlsIdentityOptions } from '@muster/http-server';
import type { SnapshotMessage } from '@muster/member';
import { temporaryDirectory } from '../../../test/support/at-exit.ts';
import { CertificateAuthority, type KeyPair } from '../../../test/support/certificates.ts';
import { until } from '../../../test/support/until.ts';
import { crowd, introduce, Station } from '../test/harness.ts';
import { encodeHello, PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from './handshake.ts';
import { PEER_LIMITS } from './limits.ts';

const MESSAGE: SnapshotMessage = {
  type: 'snapshot',
  from: 1n,
  to: 2n,
  term: 3,
  snapshot: {
    index: 10,
    term: 2,
    confState: { voters: [1n, 2n], learners: [] },
  },
};

const POLICY: TlsIdentityOptions['policy'] = {
  requireCertificate: true,
  allowedNames: [],
  allowedHosts: [],
  cipherSuites: [],
  minVersion: 'TLSv1.2',
  maxVersion: undefined,
  certificateNames: false,
  trustAnyServer: false,
  verifyAddress: true,
};

async function withStations(stations: readonly Station[], run: () => Promise<void>): Promise<void> {
  try {
    await run();
  } finally {
    await Promise.all(stations.map((station) => station.close()));
  }
}

/** Resolves with the reason once a station has logged this. */
async function said(station: Station, text: string): Promise<string> {
  const line = await until(() => station.logged.find((one) => one.text === text) ?? false);
  return String(line.fields.reason);
}

describe('the peer transport over TLS', () => {
  let ca: CertificateAuthority;
  let member: KeyPair;
  const tls = (pair: KeyPair, policy: Partial<TlsIdentityOptions['policy']> = {}, authority = ca) => ({
    name: 'peer port',
    files: { ...pair, ca: authority.cert },
    policy: { ...POLICY, ...policy },
  });

  before(() => {
    ca = new CertificateAuthority();
    member = ca.issue({ name: 'member' });
  });

  it('connects members with certificates of one authority, and carries snapshots', async () => {
    const [a, b] = [
      await Station.open(1n, { tls: tls(member) }),
      await Station.open(2n, { tls: tls(member) }),
    ];
    await withStations([a, b], async () => {
      await introduce(a, b);
      const snapshot = new Uint8Array(3_000_000).map((_, i) => i % 251);
      a.snapshots.snapshots.set('s', snapshot);
      const arrived = b.event((event) => event.type === 'snapshotReceived');
      const error = await new Promise((resolve) => a.transport.sendSnapshot(2n, MESSAGE, 's', resolve));
      assert.equal(error, undefined);
      await arrived;
      assert.deepEqual(b.snapshots.snapshots.get('s'), snapshot);
    });
  });

  it('lets peers in while others hold connections on which they say nothing', async () => {
    const options = { tls: tls(member), limits: { handshakeMs: 3_600_000 } };
    const [a, b] = [await Station.open(1n, options), await Station.open(2n, options)];
    await withStations([a, b], async () => {
      const sockets = await crowd(b);
      await introduce(a, b);
      assert.ok(sockets.filter((socket) => !socket.destroyed).length <= PEER_LIMITS.pendingHandshakes);
      for (const socket of sockets) socket.destroy();
    });
  });

  for (const secure of [true, false]) {
    const name = `keeps a peer's slot while unknown clients come from many addresses, ${secure ? 'with' : 'without'} TLS`;
    it(name, { skip: process.platform !== 'linux' && 'needs all of 127.0.0.0/8' }, async () => {
      const options = {
        ...(secure && { tls: tls(member) }),
        limits: { handshakeMs: 3_600_000, pendingHandshakes: 4 },
      };
      const [a, b] = [await Station.open(1n, options), await Station.open(2n, options)];
      const from = async (localAddress: string) => {
        const socket = connect({ port: a.port, host: '127.0.0.1', localAddress });
        await once(socket, 'connect');
        return socket.on('error', () => {}).resume();
      };
      await withStations([a, b], async () => {
        await introduce(a, b);
        const sockets = [await from('127.0.0.1')];
        for (let i = 1; i <= 5; i++) sockets.push(await from(`127.0.9.${i}`));
        const displaced = await Promise.race(sockets.map((each, i) => once(each, 'close').then(() => i)));
        for (const socket of sockets) socket.destroy();
        assert.equal(displaced, 1);
      });
    });
  }

  it('dials no URL without TLS that a hello names, be the sender a member or not known yet', async () => {
    const advertised: string[] = [];
    const [a, b, c, plain] = [
      await Station.open(1n, { tls: tls(member) }),
      await Station.open(2n, { tls: tls(member), advertised }),
      await Station.open(3n, { tls: tls(member) }),
      await Station.open(2n),
    ];
    await withStations([a, b, c, plain], async () => {
      advertised.push(b.url);
      plain.transport.setPeers(new Map([[1n, []]]));
      a.know(a.url, [2n, 'https://127.0.0.1:1']);
      b.know(plain.url, [1n, a.url]);
      c.know(plain.url, [1n, a.url]);
      assert.match(await said(c, 'no connection to peer'), /not in this member's cluster/);
      await a.event((event) => event.type === 'connected');
      assert.ok(a.transport.send(2n, { type: 'request', id: 1, body: Uint8Array.of(1) }));
      await b.event((event) => event.type === 'message');
    });
  });

  it('refuses callers without a certificate, plain ones, and those of another authority, and says why', async () => {
    const other = new CertificateAuthority('other');
    const a = await Station.open(1n, { tls: tls(member) });
    const foreign = other.issue({ name: 'foreign' });
    // Trusts us, so that it is we who refuse.
    const b = await Station.open(2n, { tls: tls(foreign, {}, ca) });
    await withStations([a, b], async () => {
      b.transport.setPeers(new Map([[1n, [a.url]]]));
      a.transport.setPeers(new Map([[2n, [b.url]]]));
      assert.equal(await said(a, 'rejected connection'), 'the certificate is signed by an unknown authority');
      assert.equal(a.logged.find(({ text }) => text === 'rejected connection')?.fields.subject, 'foreign');
      // And the member that dials says of the server's certificate what is wrong.
      assert.match(await said(a, 'no connection to peer'), /unable to (verify|get)|self.signed/);
      assert.equal(b.count('connected'), 0);
      a.logged.splice(0);
      const bare = connectTls({ port: a.port, host: '127.0.0.1', ca: readFileSync(ca.cert) });
      bare.on('error', () => {});
      await once(bare, 'close');
      const plain = connect(a.port, '127.0.0.1');
      plain.on('error', () => {});
      plain.write('GET / HTTP/1.1\r\n\r\n');
      await once(plain, 'close');
      const reasons = a.logged
        .filter(({ text }) => text === 'rejected connection')
        .map(({ fields }) => fields.reason);
      assert.ok(reasons.includes('no certificate was shown'));
      assert.ok(reasons.includes('plain HTTP on a TLS port'));
    });
  });

  it('compares the address of a peer with its certificate, unless that is turned off', async () => {
    const far = ca.issue({ name: 'far', addresses: ['192.0.2.1'], hosts: [] });
    const named = ca.issue({ name: 'named', addresses: ['192.0.2.1'], hosts: ['localhost'] });
    const showing = ({ cert, key }: KeyPair, verifyAddress: boolean) => {
      const own = tls(member, { verifyAddress });
      return { tls: { ...own, files: { ...own.files, clientCert: cert, clientKey: key } } };
    };
    const [a, b, c] = [
      await Station.open(1n, showing(far, true)),
      await Station.open(2n, showing(named, false)),
      await Station.open(3n, showing(far, true)),
    ];
    await withStations([a, b, c], async () => {
      await introduce(a, b);
      c.transport.setPeers(new Map([[1n, [a.url]]]));
      a.transport.setPeers(new Map([[3n, [c.url]]]));
      assert.match(
        await said(a, 'rejected connection'),
        /192\.0\.2\.1.*127\.0\.0\.1.*--peer-skip-client-san-verification/,
      );
      assert.equal(c.count('connected'), 0);
    });
  });

  it('closes though a peer is still shaking hands', async (t) => {
    const a = await Station.open(1n, { tls: tls(member) });
    a.transport.setPeers(new Map([[2n, []]]));
    const { cert, key } = { cert: readFileSync(member.cert), key: readFileSync(member.key) };
    const peer = connectTls({ port: a.port, host: '127.0.0.1', ca: readFileSync(ca.cert), cert, key });
    peer.on('error', () => {});
    t.after(() => peer.destroy());
    peer.write(
      encodeHello({
        kind: 'messages',
        versionMin: PROTOCOL_VERSION_MIN,
        versionMax: PROTOCOL_VERSION,
        processId: 1n,
        clusterId: 7n,
        from: 2n,
        to: 1n,
        serverVersion: '0.1.0',
        urls: [],
        epochs: [],
      }),
    );
    // The server has answered, and the client's last word is not out yet.
    await once(peer, 'keylog');
    const gone = once(peer.resume(), 'close');
    await a.close();
    await gone;
  });

  it('takes and dials only peers with an allowed name', async () => {
    const a = await Station.open(1n, { tls: tls(member, { allowedNames: ['member'] }) });
    const b = await Station.open(2n, { tls: tls(ca.issue({ name: 'stranger' })) });
    await withStations([a, b], async () => {
      b.transport.setPeers(new Map([[1n, [a.url]]]));
      a.transport.setPeers(new Map([[2n, [b.url]]]));
      assert.equal(await said(a, 'rejected connection'), 'the common name is none of member');
      assert.match(await said(a, 'no connection to peer'), /the common name is none of member/);
      assert.equal(a.count('connected') + b.count('connected'), 0);
    });
  });

  it('does not dial a server whose certificate names another host', async () => {
    const a = await Station.open(1n, {
      tls: tls(ca.issue({ name: 'elsewhere', addresses: ['10.9.9.9'], hosts: [] })),
    });
    const b = await Station.open(2n, { tls: tls(member) });
    await withStations([a, b], async () => {
      b.transport.setPeers(new Map([[1n, [a.url]]]));
      assert.match(await said(b, 'no connection to peer'), /altnames/);
    });
  });

  it('does not dial a server that has its host only as the common name', async () => {
    const a = await Station.open(1n, { tls: tls(ca.issue({ name: 'localhost', hosts: [] })) });
    const b = await Station.open(2n, { tls: tls(member) });
    await withStations([a, b], async () => {
      b.transport.setPeers(new Map([[1n, [a.url.replace('127.0.0.1', 'localhost')]]]));
      assert.match(await said(b, 'no connection to peer'), /altnames/);
    });
  });

  it('connects with renewed certificates where the former ones have expired', async () => {
    const directory = temporaryDirectory('peer-renewal');
    const used = { cert: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };
    const use = (pair: KeyPair) => {
      copyFileSync(pair.cert, used.cert);
      copyFileSync(pair.key, used.key);
    };
    use(ca.issue({ name: 'old', validFrom: new Date('2020-01-01'), validTo: new Date('2021-01-01') }));
    const a = await Station.open(1n, { tls: tls(member) });
    const b = await Station.open(2n, { tls: tls(used) });
    await withStations([a, b], async () => {
      a.transport.setPeers(new Map([[2n, [b.url]]]));
      b.transport.setPeers(new Map([[1n, [a.url]]]));
      assert.equal(await said(a, 'rejected connection'), 'the certificate has expired');
      assert.match(await said(a, 'no connection to peer'), /certificate has expired/);
      use(member);
      await a.event((event) => event.type === 'connected');
      await b.event((event) => event.type === 'connected');
    });
  });
});
