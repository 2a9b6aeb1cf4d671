import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { Prng } from '@muster/base';
import { until } from '../../../../test/support/until.ts';
import { ClientPort } from '../client-port.ts';
import { ConnectionLimiter } from '../connections/connection-limiter.ts';
import type { FastPathHandler, FastPathResponse } from './fast-path.ts';
import { HeadParser } from './head-parser.ts';

const post = (body: string, headers = ''): string =>
  `POST /v3/kv HTTP/1.1\r\nHost: x\r\n${headers}Content-Length: ${body.length}\r\n\r\n${body}`;

function answer(res: FastPathResponse, text: string): true {
  res.writeHead(200, ['Content-Length', String(text.length)]);
  res.end(text);
  return true;
}

const echo: FastPathHandler = (_, body, res) => answer(res, `<fast ${body}>`);

async function open(t: TestContext, fastPath: FastPathHandler | undefined, budget?: MemoryBudget) {
  const parsed: object[] = [];
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: {
      fastPath,
      async request(req, res) {
        const body = Buffer.concat(await req.toArray().catch(() => []));
        parsed.push({
          method: req.method,
          url: req.url,
          headers: { ...req.headers },
          bodyBytes: body.length,
        });
        res.end(`<node ${body.subarray(0, 20)}>`);
      },
      shouldUpgrade: () => false,
      upgrade: (_, socket) => socket.destroy(),
    },
    budget,
    connectionLimiter: new ConnectionLimiter(2),
    limits: { headerBytes: 2048, headersTimeoutMs: 600_000 },
  });
  t.after(() => port.destroy());
  const dial = () => new Client(connect(Number(port.addresses[0]?.split(':')[1]), '127.0.0.1'));
  return { port, parsed, dial };
}

class Client {
  readonly socket: Socket;
  text = '';

  constructor(socket: Socket) {
    this.socket = socket.setNoDelay().on('error', () => {});
    socket.on('data', (chunk) => {
      this.text += chunk;
    });
  }

  get bodies(): string[] {
    return this.text.match(/<.*?>/g) ?? [];
  }

  async ask(request: string, responses = 1): Promise<string[]> {
    const before = this.bodies.length;
    this.socket.write(request, 'latin1');
    await until(() => this.bodies.length >= before + responses || this.socket.closed);
    return this.bodies.slice(before);
  }
}

test('plain requests take the fast path until one does not, and their responses look like those of Node', async (t) => {
  const { dial } = await open(t, (req, body, res) => String(body) !== 'no' && echo(req, body, res));
  const unusual: Record<string, readonly [string, ...string[]]> = {
    declined: [post('no'), '<node no>'],
    options: ['OPTIONS / HTTP/1.1\r\nHost: x\r\n\r\n', '<node >'],
    pipelined: [post('b') + post('c'), '<node b>', '<node c>'],
    large: [post('b'.repeat(70_000)), `<node ${'b'.repeat(20)}>`],
    chunked: [
      'POST /a HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nb\r\n0\r\n\r\n',
      '<node b>',
    ],
    repeated: [post('b', 'A: 1\r\na: 2\r\n'), '<node b>'],
  };
  for (const [name, [request, ...expected]] of Object.entries(unusual)) {
    const client = dial();
    for (const body of ['a', 'aa']) assert.deepEqual(await client.ask(post(body)), [`<fast ${body}>`]);
    assert.deepEqual(await client.ask(request, expected.length), expected, name);
    assert.deepEqual(await client.ask(post('z')), ['<node z>'], name);
    const heads = client.text.split(/<.*?>/).map((head) => head.replace(/\d+/g, '0').split('\r\n').sort());
    assert.deepEqual(heads[0], heads.at(-2));
    client.socket.destroy();
  }
});

test('a whole response may mix texts and bytes, and its connection serves the next request', async (t) => {
  const long = 'ü'.repeat(5000);
  const bodies = [
    ['<é>'],
    [Buffer.from('<é>')],
    ['<', 'é', Buffer.from(long), Buffer.alloc(0), '>'],
    ['<a', '>'],
  ];
  const { dial } = await open(t, (_, body, res) => {
    res.send(200, [], bodies[Number(body)] ?? []);
    return true;
  });
  const client = dial();
  client.socket.setEncoding('utf8');
  for (const [i, chunks] of bodies.entries()) {
    const text = chunks.join('');
    client.text = '';
    assert.deepEqual(await client.ask(post(String(i))), [text]);
    assert.ok(client.text.includes(`Content-Length: ${Buffer.byteLength(text)}\r\n`));
  }
});

test('a request that arrives in two parts, or has too long a head, is left to Node', async (t) => {
  const { dial } = await open(t, echo);
  const client = dial();
  await client.ask(post('a'));
  // The second part would be a request of its own for a parser that had lost its position.
  const request = post(post('b'));
  client.socket.write(request.slice(0, -post('b').length));
  await dial().ask(post('c'));
  client.text = '';
  client.socket.write(post('b'));
  await until(() => client.text.includes('>'));
  assert.deepEqual(client.bodies, ['<node POST /v3/kv HTTP/1.1>']);
  const long = dial();
  await long.ask(post('a', `A: ${'a'.repeat(2100)}\r\n`));
  assert.match(long.text, /^HTTP\/1.1 431/);
});

test('whatever head the fast path accepts, Node reads in the same way', async (t) => {
  const { dial, parsed } = await open(t, undefined);
  const client = dial();
  const prng = new Prng(1);
  const bits = [
    '\r',
    '\n',
    '\r\n',
    ' ',
    '\t',
    ':',
    ',',
    '0',
    '1',
    '+',
    '-',
    '\0',
    '\x7f',
    '\xe9',
    '%',
    '?',
    'A',
  ];
  const lines = [
    'Content-Length: 3',
    'Transfer-Encoding: chunked',
    'Connection: close',
    'Connection: Keep-Alive',
  ];
  lines.push(
    'Proxy-Connection: close',
    'Expect: 100-continue',
    'Upgrade: h2c',
    'Set-Cookie: a',
    'Cookie: a',
    'TE: a',
  );
  const parser = new HeadParser();
  const starts = ['POST /v3/kv', 'GET /v1/kv/a%20b?c=d,e', 'PUT /v1/kv/A.b', 'PATCH /', 'DELETE /a:b'];
  const seen = new Set<string>();
  for (let i = 0; i < 20_000 && seen.size < 300; i++) {
    let head = post('abc', `${prng.pick(lines)}\r\n`)
      .slice(0, -7)
      .replace('POST /v3/kv', prng.pick(starts));
    for (let edits = prng.int(0, 2); edits > 0; edits--) {
      const at = prng.int(0, head.length);
      head = head.slice(0, at) + prng.pick(bits) + head.slice(at + prng.int(0, 1));
    }
    const fastPath = parser.parse(head);
    if (fastPath === undefined || seen.has(head)) continue;
    seen.add(head);
    client.text = '';
    await client.ask(`${head}\r\n\r\n${'b'.repeat(fastPath.bodyBytes)}`);
    assert.deepEqual(parsed.splice(0), [fastPath], JSON.stringify(head));
  }
  assert.equal(seen.size, 300);
});

test('a request that is sent before the last response has left waits for it', async (t) => {
  const held: (() => void)[] = [];
  const { dial } = await open(t, (req, body, res) => {
    if (String(body) === 'now') return echo(req, body, res);
    held.push(() => echo(req, body, res));
    return true;
  });
  const [client, other] = [dial(), dial()];
  for (const request of [post('a'), post('b'), post('c') + post('d')]) {
    client.socket.write(request);
    // Another connection's round trip shows that the server has had the chance to read.
    await other.ask(post('now'));
    await other.ask(post('now'));
  }
  for (const count of [1, 2]) {
    assert.equal(held.length, 1);
    held.pop()?.();
    await until(() => client.bodies.length >= count);
  }
  await until(() => client.bodies.length === 4);
  assert.deepEqual(client.bodies, ['<fast a>', '<fast b>', '<node c>', '<node d>']);
});

test('a long response is chunked, counts against the budget while unread, and ends with its client', async (t) => {
  const budget = new MemoryBudget();
  const asked = Promise.withResolvers<FastPathResponse>();
  const { dial } = await open(
    t,
    (_req, _body, res) => {
      asked.resolve(res);
      return true;
    },
    budget,
  );
  const client = dial();
  client.socket.write(post('a'));
  const res = await asked.promise;
  res.writeHead(200, []);
  res.write('<é>');
  await until(() => client.bodies.length === 1);
  assert.match(client.text, /Transfer-Encoding: chunked\r\n\r\n4\r\n<é>\r\n$/);
  client.socket.pause();
  res.write('a'.repeat(32_000_000));
  assert.ok(res.writableNeedDrain && budget.used > 1_000_000);
  client.socket.destroy();
  await once(res, 'close');
  assert.deepEqual([res.destroyed, budget.used], [true, 0]);
});

test('only an idle connection loses its slot, and a closing port lets a busy one finish', async (t) => {
  const asked = Promise.withResolvers<FastPathResponse>();
  const { port, dial } = await open(t, (req, body, res) => {
    if (String(body) === 'now') return echo(req, body, res);
    asked.resolve(res);
    return true;
  });
  const busy = dial();
  busy.socket.write(post('later'));
  const res = await asked.promise;
  const evicted = dial();
  await evicted.ask(post('now'));
  const idle = dial();
  await Promise.all([idle.ask(post('now')), once(evicted.socket, 'close')]);
  const closed = port.close(600_000);
  await once(idle.socket, 'close');
  answer(res, '<late>');
  await Promise.all([closed, once(busy.socket, 'close')]);
  assert.match(busy.text, /Connection: close\r\n\r\n<late>$/);
});
