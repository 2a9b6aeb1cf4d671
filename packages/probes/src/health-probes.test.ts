import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import http2, { type ServerHttp2Stream } from 'node:http2';
import net, { type AddressInfo, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { type TestContext, test } from 'node:test';
import { type HealthVerdict, type ProbeTarget, probeGrpc, probeHttp, probeTcp } from './health-probes.ts';

/** The test ends only when the server has closed, so a probe that leaves its connection open makes it hang. */
async function serve(t: TestContext, server: net.Server): Promise<ProbeTarget> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => new Promise((resolve) => server.close(resolve)));
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port, timeoutMs: 20_000 };
}

const brief = ({ health, reason }: HealthVerdict) => `${health}: ${reason.replace(/^.*? at \S+ /, '')}`;
const ignoreErrors = (socket: Socket) => void socket.on('error', () => {}).resume();

test('the status decides, in HTTP/1.1 and HTTP/2, without waiting for the body', async (t) => {
  const answer = (request: { url?: string | undefined }, response: http.ServerResponse) =>
    void response.writeHead(Number(request.url?.slice(1))).write('and so on');
  for (const server of [http.createServer(answer), http2.createServer(answer as never)]) {
    const target = await serve(t, server);
    const healths = { 200: 'passing', 302: 'critical', 404: 'critical', 429: 'warning', 503: 'critical' };
    for (const [status, health] of Object.entries(healths)) {
      assert.deepEqual(await probeHttp(target, `/${status}`), {
        health,
        reason: `GET /${status} at 127.0.0.1:${target.port}: status ${status}`,
        ...(!(server instanceof http.Server) && { isHttp2: true }),
      });
    }
  }
});

test('a redirect is followed only if it stays on the instance, and each request has the headers', async (t) => {
  const seen = new Set<string>();
  const answer = ({ url = '', headers }: http.IncomingMessage, response: http.ServerResponse) => {
    seen.add(`${headers.host ?? headers[':authority']} ${headers['x-key']}`);
    const location = url === '/loop' ? url : new URL(url, 'http://a').searchParams.get('to');
    response.writeHead(location ? 307 : Number(url.slice(1)), location ? { location } : {}).end();
  };
  const elsewhere = await serve(
    t,
    net.createServer(() => assert.fail('the probe has left the instance')),
  );
  for (const server of [http.createServer(answer), http2.createServer(answer as never)]) {
    const target = { ...(await serve(t, server)), headers: { Host: 'shop.example', 'X-Key': 'secret' } };
    const follow = async (to: string) => brief(await probeHttp(target, `/?to=${encodeURIComponent(to)}`));
    assert.equal(await follow('/503'), 'critical: status 503 after 1 redirect');
    assert.equal(await follow('?to=429'), 'warning: status 429 after 2 redirects');
    assert.equal(await follow('/loop'), 'critical: status 307 after 10 redirects');
    for (const own of ['shop.example', `SHOP.example:${target.port}`, `127.0.0.1:${target.port}`])
      assert.equal(await follow(`http://${own}/200`), 'passing: status 200 after 1 redirect');
    for (const other of [`//127.0.0.1:${elsewhere.port}`, '//login.example', 'https://shop.example', '//['])
      assert.equal(await follow(`${other}/200`), 'critical: status 307, to another scheme, host or port');
  }
  assert.deepEqual([...seen], ['shop.example secret']);
});

test('a closed port, a silent server and another protocol each have their reason', async (t) => {
  const closed = net.createServer();
  const nowhere = await serve(t, closed);
  const silent = await serve(t, net.createServer(ignoreErrors));
  const other = await serve(
    t,
    net.createServer(ignoreErrors).on('connection', (socket) => socket.end('220 mail is ready\r\n')),
  );
  closed.close();
  const probeRoot = (target: ProbeTarget) => probeHttp(target, '/');
  for (const probe of [probeTcp, probeRoot, probeGrpc])
    assert.equal(brief(await probe(nowhere)), 'critical: nothing listens there (ECONNREFUSED)');
  for (const probe of [probeRoot, probeGrpc]) {
    assert.equal(brief(await probe({ ...silent, timeoutMs: 20 })), 'critical: no answer within 20 ms');
    assert.match(brief(await probe(other)), /^critical: .*does not speak HTTP\/2/);
    assert.match(brief(await probe({ ...other, tls: {} })), /^critical: .*wrong version number/);
  }
  assert.equal(brief(await probeTcp(silent)), 'passing: connected');
});

test('an answer that is not a proper HealthCheckResponse is critical', async (t) => {
  let answer: (stream: ServerHttp2Stream) => void;
  const server = http2.createServer().on('stream', (stream: ServerHttp2Stream) => {
    answer(stream.on('error', () => {}).resume());
  });
  const target = await serve(t, server);
  const verdictOn = async (given: typeof answer) => {
    answer = given;
    return brief(await probeGrpc(target));
  };
  const grpc = { 'content-type': 'application/grpc' };
  const message = (hex: string, status = '0') =>
    verdictOn((stream) => {
      stream.respond(grpc, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': status, 'grpc-message': 'why' }));
      stream.end(Buffer.from(hex.replaceAll(' ', ''), 'hex'));
    });
  assert.equal(await message('00 00000002 0801'), 'passing: SERVING');
  assert.equal(await message('00 0000000d 12020802 0801 1802 2500000000'), 'passing: SERVING');
  assert.equal(await message('00 00000000'), 'critical: UNKNOWN');
  assert.equal(await message('00 00000002 0801', '13'), 'critical: gRPC status 13 why');
  for (const hex of ['', '01 00000002 0801', '00 00000003 0801', '00 00000002 0881', '00 00000004 0801 1205'])
    assert.equal(await message(hex), 'critical: the answer is not a HealthCheckResponse', hex);
  const unfinished = (headers: http2.OutgoingHttpHeaders, bytes: number) =>
    verdictOn((stream) => {
      stream.respond(headers);
      stream.write(Buffer.alloc(bytes));
    });
  assert.equal(await unfinished(grpc, 5000), 'critical: the answer is longer than 4096 bytes');
  assert.equal(await unfinished({}, 1), 'critical: the answer is not gRPC, but HTTP with status 200');
  assert.equal(await verdictOn((stream) => stream.close()), 'critical: the server hung up without an answer');
});

test('the TCP probe does not reset a server that speaks first', async (t) => {
  const server = net.createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const accepted = once(server, 'connection');
  await probeTcp({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, timeoutMs: 60_000 });
  const [socket] = await accepted;
  // A closed socket answers the first write with a reset, which fails a later one.
  await pipeline(Readable.from(Array.from({ length: 100 }, () => Buffer.alloc(100_000))), socket.resume());
});
