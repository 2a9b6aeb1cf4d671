/** As in Go, an intermediate authority is trusted without its root, by every program that takes a file of authorities. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { connect } from '@muster/sdk';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority, type KeyPair } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { runMusterd } from '../../support/doctor.ts';
import { makeGateway } from '../../support/gateway.ts';
import { addInstance } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD, SERVER } from '../../support/programs.ts';

const root = new CertificateAuthority('root');
const middle = new CertificateAuthority('middle', { by: root });
const own = middle.issue({ name: 'own' });
const stolen = middle.issue({ name: 'stolen' });
const read = ({ cert, key }: KeyPair) => ({ cert: readFileSync(cert), key: readFileSync(key) });
const tls = { ca: readFileSync(middle.cert), ...read(own) };

const [port, peerPort, gatewayPort] = (await freePorts(3)) as [number, number, number];
const endpoint = `https://127.0.0.1:${port}`;
const toFlags = ({ cert, key }: KeyPair) => [`--cacert=${middle.cert}`, `--cert=${cert}`, `--key=${key}`];
const ctl = (pair: KeyPair) =>
  runMusterd(['ctl', `--endpoints=${endpoint}`, ...toFlags(pair), 'put', 'a', 'b'], {});

describe('with only an intermediate authority', { concurrency: true }, () => {
  const muster = connect({ endpoints: [endpoint], tls, instanceTls: { ca: tls.ca } });
  let member: Child;
  before(async () => {
    member = new Child(process.execPath, [
      SERVER,
      `--data-dir=${join(temporaryDirectory('intermediate'), 'data')}`,
      `--listen-client-urls=${endpoint}`,
      `--advertise-client-urls=${endpoint}`,
      `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
      `--cert-file=${own.cert}`,
      `--key-file=${own.key}`,
      `--trusted-ca-file=${middle.cert}`,
      `--client-crl-file=${middle.revoke(stolen.cert)}`,
    ]);
    await member.ready(() => muster.kv.get('a'), 120_000);
  });
  after(async () => {
    await muster.close();
    await member.stop('SIGKILL');
  });

  test('ctl and a member trust each other', async () => {
    assert.equal((await ctl(own)).stdout, 'OK\n');
  });

  test("a member refuses a revoked certificate, and one of the intermediate's root", async () => {
    for (const pair of [stolen, root.issue({ name: 'stranger' })]) {
      const other = connect({ endpoints: [endpoint], tls: { ...tls, ...read(pair) }, timeout: '1s' });
      await assert.rejects(other.kv.get('a'));
      await other.close();
    }
    await member.ready(async () => assert.match(member.output, /is revoked[\s\S]*unknown authority/));
  });

  test('a gateway trusts the member', async (t) => {
    const gateway = makeGateway(gatewayPort, [endpoint], [...toFlags(own), '--allow-anonymous-admin']);
    t.after(() => gateway.stop('SIGKILL'));
    await gateway.start();
    assert.equal((await fetch(`http://127.0.0.1:${gatewayPort}/v1/services`)).status, 200);
  });

  test('the SDK trusts an instance', async () => {
    await addInstance(
      muster,
      'orders',
      createServer(read(own), (_, response) => response.end('trusted')),
      'https',
    );
    assert.equal(await (await muster.fetch('http://orders.muster/')).text(), 'trusted');
  });

  test('sync kubernetes trusts the API server', async (t) => {
    const api = createServer(read(own));
    await once(api.listen(0, '127.0.0.1'), 'listening');
    const cluster = {
      server: `https://127.0.0.1:${(api.address() as AddressInfo).port}`,
      'certificate-authority': middle.cert,
    };
    const kubeconfig = join(middle.directory, 'kubeconfig');
    const contexts = [{ name: 'test', context: { cluster: 'test' } }];
    writeFileSync(
      kubeconfig,
      JSON.stringify({ 'current-context': 'test', contexts, clusters: [{ name: 'test', cluster }] }),
    );

    const env = {
      MUSTER_ENDPOINTS: endpoint,
      MUSTER_CACERT: middle.cert,
      MUSTER_CERT: own.cert,
      MUSTER_KEY: own.key,
    };
    const args = [MUSTERD, 'sync', 'kubernetes', `--kubeconfig=${kubeconfig}`, '--kube-namespace=shop'];
    const importer = new Child(process.execPath, args, { env });
    t.after(() => importer.stop('SIGKILL').then(() => api.close()));
    const [request] = await once(api, 'request');
    assert.match(request.url, /namespaces\/shop/);
  });
});
