/** gRPC through the proxy, with grpc-js at both ends. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect as connectHttp2, constants, createServer, type ServerHttp2Stream } from 'node:http2';
import { connect, createServer as createTcpServer } from 'node:net';
import { pipeline } from 'node:stream';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import { CertificateAuthority } from '../../support/certificates.ts';
import { recordFrames } from '../../support/http2-frames.ts';
import { addInstance, listen, register } from '../../support/musterd-proxy.ts';
import { until } from '../../support/until.ts';
import { setUpStage } from './stage.ts';

const authority = new CertificateAuthority();
const stage = setUpStage(['--upstream', 'orders'], () => ({ NODE_EXTRA_CA_CERTS: authority.cert }));
const closers: (() => void)[] = [];
after(() => closers.map((close) => close()));

const [encode, decode] = [(text: string) => Buffer.from(text), (bytes: Buffer) => String(bytes)];
const KINDS = { unary: 'unary', upload: 'clientStream', download: 'serverStream', chat: 'bidi' };
type Chat = grpc.ServerDuplexStream<string, string>;
type Unary = grpc.handleUnaryCall<string, string>;

async function startInstance(
  name: string,
  handlers: { unary?: Unary } & Record<string, unknown>,
  scheme = 'http',
) {
  const server = new grpc.Server();
  for (const [method, kind] of Object.entries(KINDS))
    if (handlers[method]) server.register(`/Shop/${method}`, handlers[method] as never, encode, decode, kind);
  const pair = scheme === 'grpcs' && authority.issue({ name });
  const credentials = pair
    ? grpc.ServerCredentials.createSsl(null, [
        { cert_chain: readFileSync(pair.cert), private_key: readFileSync(pair.key) },
      ])
    : grpc.ServerCredentials.createInsecure();
  const port = await promisify(server.bindAsync).call(server, '127.0.0.1:0', credentials);
  closers.push(() => server.forceShutdown());
  await register(stage.muster, name, `${scheme}://127.0.0.1:${port}`);
  return server;
}

/** A channel is one connection. Without a `name` it goes to the upstream's port. */
function openChannel(name?: string) {
  const port = name ? stage.proxy.port : stage.proxy.findUpstream('orders');
  const options = {
    'grpc.enable_http_proxy': 0,
    'grpc.enable_retries': 0,
    ...(name && { 'grpc.default_authority': `${name}.muster` }),
  };
  const client = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), options);
  closers.push(() => client.close());
  const call = (text = 'order', metadata = new grpc.Metadata()) =>
    new Promise<string>((resolve, reject) =>
      client.makeUnaryRequest('/Shop/unary', encode, decode, text, metadata, (error, answer) =>
        error ? reject(error) : resolve(answer as string),
      ),
    );
  const chat = (options = {}) => client.makeBidiStreamRequest('/Shop/chat', encode, decode, options);
  return { client, call, chat };
}

const answerWith = (text: string): { unary: Unary } => ({ unary: (_, done) => done(null, text) });

test('the calls of one channel are spread over the instances, with and without TLS', async () => {
  for (const [i, scheme] of ['grpc', 'grpc', 'grpcs'].entries())
    await startInstance('orders', answerWith(`${i}`), scheme);
  const [{ call }, seen] = [openChannel(), new Set<string>()];
  await until(async () => seen.add(await call()).size === 3);
});

test('no reset follows a finished call, also if the server has finished first', async () => {
  const server = createServer().on('stream', (stream: ServerHttp2Stream, { ':path': path }) => {
    const respond = () => {
      stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 })).end(Buffer.alloc(5));
    };
    if (path === '/Shop/chat') respond();
    else stream.on('end', respond);
    stream.resume();
  });
  const [{ port }, frames] = [await listen(server), [] as string[]];
  const relay = createTcpServer({ noDelay: true }, (socket) => {
    recordFrames(socket, frames);
    pipeline(socket, connect(port).setNoDelay().unref(), socket, () => {});
  });
  await addInstance(stage.muster, 'finishing', relay, 'grpc');
  const { call, chat } = openChannel('finishing');
  for (let i = 0; i < 10; i++) await Promise.all([call(), once(chat().resume(), 'status')]);
  assert.deepEqual(frames, []);
});

test('streams pass in each direction, and in both at once', async () => {
  await startInstance('streams', {
    upload: async (stream: Chat, done: grpc.sendUnaryData<string>) =>
      done(null, (await stream.toArray()).join()),
    download: (stream: grpc.ServerWritableStream<string, string>) => {
      for (const letter of stream.request) stream.write(letter.repeat(700_000));
      stream.end();
    },
    chat: (stream: Chat) =>
      stream.on('data', (text) => stream.write(`${text}!`)).on('end', () => stream.end()),
  });
  const { client, chat } = openChannel('streams');
  const uploaded = new Promise((resolve) => {
    const stream = client.makeClientStreamRequest('/Shop/upload', encode, decode, (error, text) =>
      resolve(error ?? text),
    );
    stream.write('a');
    stream.end('b');
  });
  assert.equal(await uploaded, 'a,b');
  const parts = await client.makeServerStreamRequest('/Shop/download', encode, decode, 'abc').toArray();
  assert.deepEqual(
    parts,
    [...'abc'].map((letter) => letter.repeat(700_000)),
  );
  const stream = chat();
  for (const text of ['one', 'two']) {
    stream.write(text);
    assert.deepEqual(await once(stream, 'data'), [`${text}!`]);
  }
  assert.equal((await once(stream.end(), 'status'))[0].code, grpc.status.OK);
});

test('metadata, a status and its trailers pass, also in a response that has only trailers', async () => {
  await startInstance('statuses', {
    unary({ request, metadata }, done) {
      done({ code: grpc.status.NOT_FOUND, details: `no ${request}`, metadata });
    },
    chat: (stream: Chat) => {
      stream.write('first');
      stream.emit('error', { code: grpc.status.ABORTED, details: 'later', metadata: stream.metadata });
    },
  });
  const metadata = new grpc.Metadata();
  for (const byte of [0, 255]) metadata.add('trace-bin', Buffer.of(byte));
  const { call, client } = openChannel('statuses');
  const error = await call('café', metadata).then(assert.fail, (error: grpc.ServiceError) => error);
  assert.deepEqual([error.code, error.details], [grpc.status.NOT_FOUND, 'no café']);
  assert.deepEqual(error.metadata.get('trace-bin'), metadata.get('trace-bin'));
  const stream = client.makeBidiStreamRequest('/Shop/chat', encode, decode, metadata);
  const [[first], [later]] = await Promise.all([
    new Promise<string[]>((resolve) => stream.on('data', (text) => resolve([text]))),
    once(stream, 'error'),
  ]);
  assert.deepEqual(
    [first, later.code, later.metadata.get('trace-bin')],
    ['first', grpc.status.ABORTED, metadata.get('trace-bin')],
  );
  // Clients retry only a call whose status has come without headers before it.
  const { upload, response } = stage.open('HTTP/2', 'statuses.muster', {
    method: 'POST',
    path: '/Shop/unary',
    headers: { 'content-type': 'application/grpc', te: 'trailers' },
  });
  const [head, flags] = await once(upload.end(Buffer.of(0, 0, 0, 0, 1, 65)), 'response');
  assert.deepEqual([head['grpc-status'], flags & constants.NGHTTP2_FLAG_END_STREAM], ['5', 1]);
  (await response).body.resume();
});

test('the instance learns the deadline and the cancellation of a call', async () => {
  const calls = new EventEmitter();
  await startInstance('slow', { chat: (stream: Chat) => calls.emit('call', stream) });
  const { chat } = openChannel('slow');
  const deadline = Date.now() + 3_600_000;
  const stream = chat({ deadline }).on('error', () => {});
  const [served] = (await once(calls, 'call')) as [Chat];
  assert.ok(Math.abs(Number(served.getDeadline()) - deadline) < 600_000);
  stream.cancel();
  await once(served, 'cancelled');
  const [late] = await once(chat({ deadline: Date.now() + 100 }).resume(), 'error');
  assert.equal(late.code, grpc.status.DEADLINE_EXCEEDED);
});

test('an instance that shuts down in order finishes its call, and new calls go to another', async () => {
  const chat = (stream: Chat) =>
    stream.on('data', (text) => stream.write(text)).on('end', () => stream.end());
  const leaving = await startInstance('rolling', { ...answerWith('old'), chat });
  const channel = openChannel('rolling');
  const stream = channel.chat();
  stream.write('before');
  await once(stream, 'data');
  await startInstance('rolling', answerWith('new'));
  await until(async () => (await channel.call()) === 'new');
  const left = promisify(leaving.tryShutdown).call(leaving);
  await Promise.all(Array.from({ length: 30 }, () => channel.call()));
  assert.deepEqual(await once(stream.end('after'), 'data'), ['after']);
  await left;
});

test('a call that is refused unread is sent again, whether by a reset or by GOAWAY', async () => {
  const refusals = [
    (stream: ServerHttp2Stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM),
    (stream: ServerHttp2Stream) =>
      stream.session?.goaway(constants.NGHTTP2_NO_ERROR, (stream.id as number) - 2),
  ];
  let refuse: (typeof refusals)[number] | undefined;
  const server = createServer().on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => {});
    const planned = refuse;
    refuse = undefined;
    if (planned) return planned(stream);
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 })).pipe(stream);
  });
  await addInstance(stage.muster, 'refusing', server);
  const { call } = openChannel('refusing');
  for (refuse of refusals) assert.deepEqual([await call('order'), refuse], ['order', undefined]);
});

test('a call whose instance is killed ends as UNAVAILABLE', async () => {
  const server = createServer().on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => {}).respond({ 'content-type': 'application/grpc' });
    stream.pipe(stream);
  });
  const { kill } = await addInstance(stage.muster, 'killed', server);
  const stream = openChannel('killed').chat();
  stream.write('one');
  await once(stream, 'data');
  kill();
  assert.equal((await once(stream, 'error'))[0].code, grpc.status.UNAVAILABLE);
});

test('an instance that answers UNAVAILABLE is avoided', async () => {
  await startInstance('ailing', answerWith('sound'));
  await startInstance('ailing', { unary: (_, done) => done({ code: grpc.status.UNAVAILABLE }) });
  const { call } = openChannel('ailing');
  let failures = 0;
  for (let i = 0; i < 150; i++) await call().catch(() => failures++);
  assert.ok(failures < 30, `${failures} of 150 calls failed`);
});

test('without an instance, the status is UNAVAILABLE with a near name', async () => {
  await register(stage.muster, 'invoices', 'grpc://127.0.0.1:1');
  const { call } = openChannel('invoces');
  await until(() =>
    assert.rejects(call(), { code: grpc.status.UNAVAILABLE, details: /invoces.*Did you mean invoices/ }),
  );
});

test('metadata above 64 KiB gets INTERNAL and a text, and such headers of HTTP get a problem', async (t) => {
  const session = connectHttp2(`http://127.0.0.1:${stage.proxy.port}`, { maxSendHeaderBlockLength: 2 ** 20 });
  t.after(() => session.destroy());
  const send = async (type: string) => {
    const large = { first: 'm'.repeat(40_000), second: 'm'.repeat(40_000) };
    const stream = session.request({ ':method': 'POST', ...large, 'content-type': type }).end('x');
    const [head] = await once(stream, 'response');
    return { head, body: (await stream.toArray()).join('') };
  };

  const { head } = await send('application/grpc');
  assert.equal(head['grpc-status'], String(grpc.status.INTERNAL));
  assert.match(head['grpc-message'], /metadata .* too large/);

  const { status, code } = JSON.parse((await send('text/plain')).body);
  assert.deepEqual([status, code], [431, 'BAD_REQUEST']);
});

test('the wait for an instance is deducted from the deadline that the instance gets', async (t) => {
  const instance = createServer().on('stream', (stream: ServerHttp2Stream, headers) =>
    stream.respond({ 'seen-timeout': headers['grpc-timeout'] }, { endStream: true }),
  );
  const WAIT_MS = 300;
  const slowToAccept = createTcpServer((socket) =>
    setTimeout(() => instance.emit('connection', socket), WAIT_MS),
  );
  await addInstance(stage.muster, 'late', slowToAccept, 'grpc');
  const session = connectHttp2(`http://127.0.0.1:${stage.proxy.port}`);
  t.after(() => session.destroy());

  const fields = { ':method': 'POST', ':authority': 'late.muster', 'content-type': 'application/grpc' };
  const [head] = await once(session.request({ ...fields, 'grpc-timeout': '60S' }).end(), 'response');
  assert.match(head['seen-timeout'], /^\d{8}u$/);
  assert.ok(Number.parseInt(head['seen-timeout'], 10) / 1000 <= 60_001 - WAIT_MS, head['seen-timeout']);
});
