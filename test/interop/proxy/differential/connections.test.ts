/** Compares whole connections with direct ones: those that have a login, and those of plain TCP. No difference is allowed. */
import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { addInstance } from '../../../support/musterd-proxy.ts';
import { IS_STRESS, SEED } from '../../../support/stress.ts';
import { until } from '../../../support/until.ts';
import { createLoginServer } from '../../../system/proxy/login-server.ts';
import { curl, openSocket, setUpStage } from '../../../system/proxy/stage.ts';

const stage = setUpStage(['intranet', 'silent', 'greeting'].flatMap((name) => ['--upstream', name]));
const LIMIT = { timeout: 120_000 };

const STARTS = [
  'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n',
  'OPTIONS * RTSP/1.0\r\nCSeq: 1\r\n\r\n',
  'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n',
  'CONNECT {"verbose":false}\r\n',
  'get /a/key\r\n',
  'KEYS *\r\n',
  'PING',
  '\r\n',
  '\x16\x03\x01',
  'x'.repeat(2000),
];

/** Returns the beginning of a protocol, cut anywhere and followed by any bytes. */
function generateStart(prng: Prng): string {
  const start = prng.pick(STARTS);
  const noise = Array.from({ length: prng.pick([0, 1, 100]) }, () => prng.int(0, 255));
  return start.slice(0, prng.int(1, 20)) + String.fromCharCode(...noise);
}

/** Resolves once the proxy has the service's instances, because a connection's protocol is settled when it begins. */
const awaitListed = (port: number) =>
  until(async () => {
    const { socket, ended } = openSocket(port);
    socket.end('GET / HTTP/1.0\r\n\r\n');
    const answer = await ended;
    return answer !== '' && !answer.includes('urn:muster:problem');
  });

test("curl's logins with NTLM each stay with their own client, among three instances", LIMIT, async () => {
  const instances = await Promise.all(
    [1, 2, 3].map(() => addInstance(stage.muster, 'intranet', createLoginServer())),
  );
  const upstream = stage.proxy.findUpstream('intranet');
  await awaitListed(upstream);

  const users = Array.from({ length: IS_STRESS ? 20 : 5 }, (_, i) => `user${i}`);
  const visit = async (host: string, ...flags: string[]) => {
    const request = [...flags, '--data', 'a=1', `http://${host}/{a,b,last,c}`];
    const pages = await Promise.all(users.map((user) => curl('--ntlm', '--user', `${user}:x`, ...request)));
    return [...pages, await curl(...request)];
  };

  const direct = await visit(`127.0.0.1:${instances[0]?.port}`);
  assert.deepEqual(
    direct,
    [...users, 'nobody'].map((user) => `${user} at /a;${user} at /b;${user} at /last;${user} at /c;`),
  );

  const proxy = `127.0.0.1:${stage.proxy.port}`;
  assert.deepEqual(await visit(`127.0.0.1:${upstream}`), direct);
  assert.deepEqual(await visit('intranet.localhost', '--connect-to', `::${proxy}`), direct);
  assert.deepEqual(await visit('intranet.muster', '--proxy', proxy), direct);
  assert.deepEqual(await visit('intranet.muster', '--proxy', proxy, '--proxytunnel'), direct);
});

for (const [name, greeting] of Object.entries({ silent: '', greeting: '220 ready\r\n' }))
  test(`a ${name} server of plain TCP gets any first bytes, without a wait for more`, LIMIT, async () => {
    const server = createServer((socket) => {
      socket.write(greeting);
      socket.pipe(socket);
    });
    const { port } = await addInstance(stage.muster, name, server, 'tcp');
    const upstream = stage.proxy.findUpstream(name);
    await awaitListed(upstream);

    const converse = async (to: number, start: string, request = '', confirmation = '') => {
      const { socket, ended } = openSocket(to);
      socket.write(request + start, 'latin1');
      socket.on('data', () => {
        const hasEcho = socket.bytesRead >= (confirmation + greeting + start).length;
        if (hasEcho && socket.writable) socket.end('bye');
      });
      return (await ended).slice(confirmation.length);
    };
    const tunnel = [`CONNECT ${name}.muster:1 HTTP/1.1\r\n\r\n`, 'HTTP/1.1 200 OK\r\n\r\n'] as const;

    const prng = new Prng(`${SEED} ${name}`);
    const generated = Array.from({ length: IS_STRESS ? 2000 : 50 }, () => generateStart(prng));
    for (const start of [...STARTS, ...generated]) {
      const direct = await converse(port, start);
      assert.equal(direct, `${greeting}${start}bye`);
      assert.equal(await converse(upstream, start), direct);
      assert.equal(await converse(stage.proxy.port, start, ...tunnel), direct);
    }
  });
