/**
 * Programs in Go that speak HTTP/2 in their own way: the release of etcd's client with the strangest authority (the others
 * are tried by `test/tools/foreign/go-clients.sh`), and the conformance tests of HTTP/2.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { startServers } from '../../../interop/store/clients/servers.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { Child } from '../../../support/child.ts';
import { buildGoProgram } from '../../../support/go.ts';
import { runH2spec } from '../../../support/h2spec.ts';
import { freePorts } from '../../../support/ports.ts';
import { sampleCases } from '../../../support/stress.ts';

const program = await buildGoProgram('etcd-client-3.5.0');
const h2spec = await buildGoProgram('h2spec');

describe("etcd's Go client 3.5.0", () => {
  for (const tls of sampleCases([true, false])) {
    test(`puts, watches and renews a lease, ${tls ? 'TLS' : 'plain'}`, async () => {
      const servers = await startServers('muster', { tls });
      try {
        const { files } = servers;
        const certificates = files ? [files.ca, files.client.cert, files.client.key] : [];
        const client = new Child(program, [servers.endpoints[0] as string, ...certificates]);
        assert.equal(await client.exited, 'exit code 0', client.output);
      } finally {
        await servers.stop();
      }
    });
  }
});

describe('h2spec 2.2.1', () => {
  // etcd 3.7.5 passes 139 over TLS and 112 without. More streams than this it would open one by one.
  test('passes whole, with TLS and without', async () => {
    const [plain, secure] = (await freePorts(2)) as [number, number];
    const pair = new CertificateAuthority().issue({ name: '127.0.0.1' });
    const servers = await startServers('muster', {
      flags: [
        `--listen-client-urls=http://127.0.0.1:${plain},https://127.0.0.1:${secure}`,
        `--cert-file=${pair.cert}`,
        `--key-file=${pair.key}`,
        '--max-concurrent-streams=100',
      ],
    });
    try {
      for (const args of [
        ['-p', `${plain}`],
        ['-p', `${secure}`, '--tls', '--insecure'],
      ]) {
        const output = await runH2spec(h2spec, args);
        assert.match(output, /145 tests, 145 passed/, output);
      }
    } finally {
      await servers.stop();
    }
  });
});
