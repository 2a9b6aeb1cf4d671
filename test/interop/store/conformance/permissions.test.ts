/** Every call by callers with and without a login, to etcd 3.7.5 and to Muster, over gRPC, JSON and WebSockets. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { create, toJson } from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import { request as ask } from 'undici';
import { WebSocket } from 'ws';
import { CALLERS, PERMISSIONS, type PermissionsRow } from '../../../suites/conformance/permissions-table.ts';
import { startEtcd } from '../../../support/etcd.ts';
import { base64, post } from '../../../support/etcd-json.ts';
import { goProgram } from '../../../support/go.ts';
import { firstAnswer } from '../../../support/grpc-call.ts';
import { startMuster } from '../../../support/muster.ts';
import { IS_STRESS } from '../../../support/stress.ts';

type Token = string | undefined;
type Way = 'grpc' | 'json' | 'socket';

const SILENCE_MS = 1_000;
const etcd = goProgram('etcd-3.7.5');

for (const way of ['grpc', 'json', 'socket'] as const) {
  describe(`permissions over ${way}`, () => {
    // This test exercises only etcd, and shows the table itself to be right.
    if (IS_STRESS)
      test('etcd 3.7.5 answers as the table says', { skip: etcd === undefined }, async () => {
        const server = await startEtcd(etcd as string, ['--bcrypt-cost=4']);
        try {
          // Over sockets it answers calls with one request only when no more can come, which a socket never says.
          const rows = PERMISSIONS.filter(
            ({ method }) => way !== 'socket' || method.methodKind === 'bidi_streaming',
          );
          await compare(server.url, way, rows, (row) => row.etcd);
        } finally {
          await server.stop();
        }
      });

    test('Muster answers as the table says', async () => {
      const muster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
      try {
        const url = muster.endpoints[0] as string;
        await compare(url, way, PERMISSIONS, (row) => (way === 'grpc' ? row.musterGrpc : row.muster));
      } finally {
        await muster.close();
      }
    });
  });
}

async function compare(
  url: string,
  way: Way,
  rows: readonly PermissionsRow[],
  expected: (row: PermissionsRow) => PermissionsRow['etcd'],
): Promise<void> {
  await addUsers(url);
  const tokens = [undefined, 'nonsense.1', await login(url, 'powerless', 'p'), await login(url, 'root', 'r')];
  const client = new grpc.Client(new URL(url).host, grpc.credentials.createInsecure());
  const wrong: object[] = [];
  for (const row of rows) {
    for (const [i, caller] of CALLERS.entries()) {
      const answer = await answerOf(way, { url, client, row, token: tokens[i] });
      if (answer === undefined || answer === expected(row)[caller]) continue;
      const { name } = row.method;
      wrong.push({ name, path: row.path, caller, answer, expected: expected(row)[caller] });
    }
  }
  client.close();
  assert.deepEqual(wrong, []);
}

async function addUsers(url: string): Promise<void> {
  await post(url, '/v3/lease/grant', { ID: 7, TTL: 600 });
  await post(url, '/v3/lease/grant', { ID: 8, TTL: 600 });
  await post(url, '/v3/kv/put', { key: base64('k'), lease: 7 });
  await post(url, '/v3/auth/user/add', { name: 'root', password: 'r' });
  await post(url, '/v3/auth/user/add', { name: 'powerless', password: 'p' });
  await post(url, '/v3/auth/role/add', { name: 'root' });
  await post(url, '/v3/auth/user/grant', { user: 'root', role: 'root' });
  await post(url, '/v3/auth/enable', {});
}

async function login(url: string, name: string, password: string): Promise<string> {
  return ((await post(url, '/v3/auth/authenticate', { name, password })) as { token: string }).token;
}

type Asked = {
  readonly url: string;
  readonly client: grpc.Client;
  readonly row: PermissionsRow;
  readonly token: Token;
};

/** `undefined` where there is no such way. */
async function answerOf(way: Way, { url, client, row, token }: Asked): Promise<string | undefined> {
  const { method, path, request } = row;
  if (way === 'grpc') {
    const answer = await firstAnswer(client, method, request, token);
    if ('code' in answer) return `${answer.code} ${answer.text}`.trim();
    const { canceled, cancelReason } = answer.message as { canceled?: boolean; cancelReason?: string };
    return canceled ? `canceled: ${cancelReason}` : 'ok';
  }
  if (path === undefined) return undefined;
  const body = JSON.stringify(toJson(method.input, create(method.input, request)));
  const line = await (way === 'json' ? overHttp : overSocket)(`${url}/v3/${path}`, body, token);
  if (line === '') return 'OK';
  return textOf(JSON.parse(line));
}

type Line = {
  readonly code?: number;
  readonly message?: string;
  readonly error?: string | { readonly code: number; readonly message: string };
  readonly result?: { readonly canceled?: boolean; readonly cancel_reason?: string };
};

function textOf(line: Line): string {
  if (line.result?.canceled) return `canceled: ${line.result.cancel_reason}`;
  const failure = typeof line.error === 'object' ? line.error : line;
  return failure.code === undefined ? 'ok' : `${grpc.status[failure.code]} ${failure.message}`;
}

/** The first line of the answer; streams are given up after it. */
async function overHttp(url: string, body: string, token: Token): Promise<string> {
  const headers = token === undefined ? {} : { authorization: token };
  const answer = await ask(url, { method: 'POST', body, headers });
  let text = '';
  for await (const chunk of answer.body) {
    text += chunk;
    if (text.includes('\n')) break;
  }
  return text.split('\n')[0] as string;
}

function overSocket(url: string, body: string, token: Token): Promise<string> {
  const protocols = token === undefined ? [] : ['Bearer', token];
  const socket = new WebSocket(url.replace('http', 'ws'), protocols);
  return new Promise((resolve) => {
    // etcd's proxy leaves a socket open when a stream ends that has said nothing.
    const timer = setTimeout(() => socket.terminate(), SILENCE_MS);
    socket.once('open', () => socket.send(body));
    socket.once('message', (data) => {
      resolve(String(data));
      socket.terminate();
    });
    socket.on('error', () => {});
    socket.once('close', () => {
      clearTimeout(timer);
      resolve('');
    });
  });
}
