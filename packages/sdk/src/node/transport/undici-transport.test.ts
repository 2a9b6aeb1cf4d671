import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo, Server } from 'node:net';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import { runInNewContext } from 'node:vm';
import { Prng } from '@muster/base';
import { CertificateAuthority } from '../../../../../test/support/certificates.ts';
import { freePorts } from '../../../../../test/support/ports.ts';
import { diagnose } from '../../transport/diagnosis.ts';
import { Endpoints } from '../../transport/endpoints.ts';
import { RestClient } from '../../transport/rest-client.ts';
import { createTlsReader, type Tls } from '../process/environment.ts';
import { nodeClock } from '../process/node-clock.ts';
import { createClientTransport } from './client-transport.ts';
import { explainFailure } from './network-errors.ts';
import { getErrorCode, SOCKET_ATTEMPTS } from './undici-transport.ts';

test('a member whose certificate is not trusted has seen nothing, and with its authority it is', async (t) => {
  const authority = new CertificateAuthority();
  const { cert, key } = authority.issue({ name: 'member' });
  const server = createHttpsServer({ cert: readFileSync(cert), key: readFileSync(key) }, (_, answer) =>
    answer.end(),
  );
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const ask = async (tls: Tls) => {
    const transport = createClientTransport(tls);
    const asked = transport.request({ method: 'PUT', url, headers: {}, signal: t.signal });
    return asked.finally(() => transport.close());
  };
  await assert.rejects(ask({}), { sent: false });
  assert.equal((await ask({ ca: readFileSync(authority.cert) })).status, 200);
});

test('a wrong scheme and a dead port are told apart', async (t) => {
  const transport = createClientTransport();
  t.after(() => transport.close());
  const listen = async (server: Server) => {
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    t.after(() => server.close());
    return (server.address() as AddressInfo).port;
  };
  const plain = await listen(createServer((_, answer) => answer.end('{"etcdserver":"3.7.4"}')));
  const encrypted = await listen(createTlsServer());
  const ask = async (endpoint: string) => {
    const symptoms = { endpoint, lastFailure: undefined, error: undefined };
    return (await diagnose(symptoms, transport, nodeClock, explainFailure)).cause;
  };
  assert.match(await ask(`http://127.0.0.1:${plain}`), /^is reachable/);
  assert.match(await ask(`https://127.0.0.1:${plain}`), /^does not speak TLS/);
  assert.match(await ask(`http://127.0.0.1:${encrypted}`), /^hangs up on plain HTTP/);
  assert.match(await ask('http://127.0.0.1:1'), /^refuses connections.*ECONNREFUSED/);
});

test('a renewal gets through a load balancer although a frozen member holds every connection of the pool', async (t) => {
  const server = createServer(
    (request, answer) => request.url === '/renew' && answer.setHeader('x-store-revision', 1).end(),
  );
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const transport = createClientTransport();
  const prng = new Prng(1);
  const endpoints = new Endpoints([`127.0.0.1:${(server.address() as AddressInfo).port}`], nodeClock, prng);
  const restClient = new RestClient({ endpoints, transport, clock: nodeClock, prng, headers: {} });
  t.after(async () => {
    restClient.close();
    await transport.close();
    server.close().closeAllConnections();
  });
  for (let i = 0; i < 40; i++)
    restClient.call({ method: 'POST', path: '/frozen', repeat: 'once' }, { timeout: '1m' }).catch(() => {});
  const { status } = await restClient.call({
    method: 'POST',
    path: '/renew',
    repeat: 'safe',
    hedgeDelayMs: 10,
  });
  assert.equal(status, 200);
});

test('new connections use the certificate files as they are now, unless those are half replaced', async (t) => {
  const [first, second] = [new CertificateAuthority('first'), new CertificateAuthority('second')];
  const issueContext = (authority: CertificateAuthority) => {
    const { cert, key } = authority.issue({ name: 'member' });
    return { ca: readFileSync(authority.cert), cert: readFileSync(cert), key: readFileSync(key) };
  };
  const server = createHttpsServer({ ...issueContext(first), requestCert: true }, ({ socket }, answer) =>
    answer.setHeader('connection', 'close').end((socket as TLSSocket).getPeerCertificate().subject.CN),
  ).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  const { cert, key } = first.issue({ name: 'old' }, 'own');
  const transport = createClientTransport(
    createTlsReader({ MUSTER_CACERT: first.cert, MUSTER_CERT: cert, MUSTER_KEY: key }),
  );
  t.after(() => transport.close());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const shown = async () => {
    const { body } = await transport.request({ method: 'GET', url, headers: {}, signal: t.signal });
    return Buffer.from(body).toString();
  };
  assert.equal(await shown(), 'old');
  first.issue({ name: 'renewed' }, 'own');
  assert.equal(await shown(), 'renewed');
  writeFileSync(cert, '');
  assert.equal(await shown(), 'renewed');
  const next = second.issue({ name: 'next' });
  copyFileSync(next.cert, cert);
  assert.equal(await shown(), 'renewed');
  copyFileSync(next.key, key);
  copyFileSync(second.cert, first.cert);
  server.setSecureContext(issueContext(second));
  assert.equal(await shown(), 'next');
});

test('finds the code in an error of another context, as those of Node are under Jest', () => {
  const error = runInNewContext(`new AggregateError([Object.assign(new Error(), { code: 'ECONNREFUSED' })])`);
  assert.equal(getErrorCode(error), 'ECONNREFUSED');
});

test('a socket that cannot connect says why, also if its key is no key', async () => {
  const [port] = await freePorts(1);
  const fail = (scheme: string, tls: Tls) =>
    new Promise<string | undefined>((resolve) => {
      createClientTransport(tls).openSocket(
        `${scheme}://127.0.0.1:${port}/v1/watch`,
        {},
        { onOpen() {}, onMessage() {}, onClose: (_, __, unreachable) => resolve(unreachable?.code) },
      );
    });
  assert.equal(await fail('ws', {}), 'ECONNREFUSED');
  assert.match((await fail('wss', { cert: 'no', key: 'no' })) ?? '', /^ERR_OSSL/);
});

test('the clients of a process share a limit on attempts, which those that hang cannot hold for ever', async () => {
  const admit = () => new Promise<() => void>((resolve) => createClientTransport().admit?.(resolve));
  const first = await Promise.all(Array.from({ length: SOCKET_ATTEMPTS.concurrency }, admit));
  const [second, third] = [admit(), admit()];
  const isWaiting = (admitted: Promise<unknown>) =>
    Promise.race([admitted.then(() => false), setImmediate(true)]);
  assert.equal(await isWaiting(second), true);
  first.pop()?.();
  assert.deepEqual([await isWaiting(second), await isWaiting(third)], [false, true]);
  for (const release of [await third, await second, ...first]) release();
});
