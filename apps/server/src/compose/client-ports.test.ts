import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { describe, it } from 'node:test';
import type { GrpcHandler, HttpHandler } from '@muster/http-server';
import { ConnectionLimiter } from '@muster/http-server';
import { encodeFields } from '../../../../packages/http2/src/hpack.ts';
import { readCommandLine } from '../config/command-line.ts';
import { buildConfig, type Config } from '../config/config.ts';
import { openClientPorts } from './client-ports.ts';

const http: HttpHandler = {
  request: (req, res) => void res.end(`answer to ${req.url}`),
  fastPath(req, _body, res) {
    if (req.method !== 'POST') return false;
    res.writeHead(202, ['Content-Length', '0']);
    res.end();
    return true;
  },
  shouldUpgrade: (req) => /websocket/i.test(req.headers.upgrade ?? ''),
  upgrade: (_, socket) => void socket.destroy(),
};
const grpc: GrpcHandler = {
  concurrentStreams: 100,
  serve: (stream) => stream.end(encodeFields([':status', '200', 'grpc-status', '0'])),
  endStreams() {},
};

async function withPorts(
  flags: readonly string[],
  run: (urls: readonly string[]) => Promise<void>,
  changes: Partial<Config> = {},
): Promise<void> {
  const advertise = '--advertise-client-urls=http://127.0.0.1:1';
  const config = buildConfig(readCommandLine([...flags, advertise], {}));
  const ports = await openClientPorts({
    config: { ...config, ...changes },
    http,
    grpc,
    tls: undefined,
    connectionLimiter: new ConnectionLimiter(100),
  });
  try {
    await run(ports.addresses.map((address) => `http://${address}`));
  } finally {
    await ports.close(0);
  }
}

async function status(url: string, path: string): Promise<number | string> {
  try {
    const response = await fetch(`${url}${path}`);
    await response.arrayBuffer();
    return response.status;
  } catch {
    return 'closed';
  }
}

/** The status of a POST that is sent in one piece, as the fast path wants it. */
async function postStatus(url: string, path: string): Promise<number> {
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  socket.write(`POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}`);
  const [head] = await once(socket, 'data');
  socket.destroy();
  return Number(String(head).split(' ')[1]);
}

/** `[:status, grpc-status]` of a request over HTTP/2. */
async function overHttp2(url: string, contentType: string): Promise<readonly [number | undefined, unknown]> {
  const session = connectHttp2(url);
  session.on('error', () => {});
  const stream = session.request({ ':method': 'POST', ':path': '/a.B/C', 'content-type': contentType });
  stream.end();
  const [headers] = (await once(stream, 'response')) as [Record<string, string | number>];
  session.destroy();
  return [headers[':status'] as number, headers['grpc-status']];
}

describe('the client ports', () => {
  it('serve everything on the client URLs', async () => {
    await withPorts(['--listen-client-urls=http://127.0.0.1:0'], async ([url = '']) => {
      assert.equal(await status(url, '/v3/x'), 200);
      assert.deepEqual(await overHttp2(url, 'application/grpc'), [200, '0']);
      assert.deepEqual(await overHttp2(url, 'application/json'), [200, undefined]);
    });
  });

  it('part gRPC from HTTP when HTTP has URLs of its own', async () => {
    const flags = ['--listen-client-urls=http://127.0.0.1:0', '--listen-client-http-urls=http://127.0.0.1:0'];
    await withPorts(flags, async ([client = '', http = '']) => {
      assert.equal(await status(client, '/v3/x'), 'closed');
      assert.deepEqual(await overHttp2(client, 'application/grpc'), [200, '0']);
      assert.deepEqual(await overHttp2(client, 'application/json'), [415, undefined]);
      assert.equal(await status(http, '/v3/x'), 200);
    });
  });

  it('answer for their health on the metrics URLs, and nothing else', async () => {
    const flags = ['--listen-client-urls=http://127.0.0.1:0', '--listen-metrics-urls=http://127.0.0.1:0'];
    await withPorts(flags, async ([client = '', metrics = '']) => {
      for (const path of [
        '/metrics',
        '/health',
        '/health?serializable=true',
        '/livez',
        '/readyz/non_learner',
      ]) {
        assert.equal(await status(metrics, path), 200, path);
      }
      for (const path of ['/version', '/v3/kv/range', '/', '/metricsx', '/readyz/../v3']) {
        assert.equal(await status(metrics, path), 404, path);
      }
      assert.equal(await postStatus(client, '/v3/kv/put'), 202);
      assert.equal(await postStatus(metrics, '/v3/kv/put'), 404);
    });
  });

  it('name no services on the metrics URLs to those whom the client port would not serve', async () => {
    const asked = async (url: string) => (await fetch(`${url}/metrics?ns=a`)).text();
    const flags = ['--listen-client-urls=http://127.0.0.1:0', '--listen-metrics-urls=http://0.0.0.0:0'];
    const outside = Object.values(networkInterfaces())
      .flat()
      .find((one) => one?.family === 'IPv4' && !one.internal);
    await withPorts(flags, async ([, metrics = '']) => {
      assert.equal(await asked(metrics.replace('0.0.0.0', '127.0.0.1')), 'answer to /metrics?ns=a');
      if (outside)
        assert.equal(await asked(metrics.replace('0.0.0.0', outside.address)), 'answer to /metrics?ns=');
    });
    const clientTls = { policy: { requireCertificate: true } } as Config['clientTls'];
    const hidden = async ([, metrics = '']: readonly string[]) =>
      assert.equal(await asked(metrics.replace('0.0.0.0', '127.0.0.1')), 'answer to /metrics?ns=');
    await withPorts(flags, hidden, { clientTls });
  });

  it('may be shared among processes', async () => {
    await withPorts(
      ['--listen-client-urls=http://127.0.0.1:0', '--socket-reuse-port'],
      async ([url = '']) => {
        await withPorts([`--listen-client-urls=${url}`, '--socket-reuse-port'], async ([same]) => {
          assert.equal(same, url);
          assert.equal(await status(url, '/'), 200);
        });
        await assert.rejects(
          withPorts([`--listen-client-urls=${url}`], async () => {}),
          /bind: address already in use/,
        );
      },
    );
  });
});
