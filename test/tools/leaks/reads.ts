/** Every way in which one role can ask the registry for something. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { utf8 } from '@muster/base';
import { connectEtcd } from '@muster/etcd-client';
import { SocketReader } from '../../support/config-reader.ts';
import { until } from '../../support/until.ts';
import type { Session } from './session.ts';

const OPENAPI = new URL('../../../packages/gateway/src/v1/gen/openapi.json', import.meta.url);
const { paths } = JSON.parse(readFileSync(OPENAPI, 'utf8')) as { paths: Record<string, { get?: object }> };

/** This key is written last, so a watch from the first revision has told everything when it names it. */
export const LAST_KEY = 'the-end';

/** The answers that have a secret, or a reader's reason, for those who may read it. */
const DELIVERING = /^\/v1\/configs\/[^/]+(\/(diff|layers|readers|rollout))?(\?|$)/;
const ALL_KEYS = { key: btoa('\0'), range_end: btoa('\0') };

/** Lists each GET of the API for each configuration. A new operation is thus searched by itself. */
function listPaths(names: readonly string[]): string[] {
  const templates = Object.keys(paths).filter((path) => paths[path]?.get && !/watch|openapi/.test(path));
  const fill = (template: string): string[] =>
    template.startsWith('/v1/configs/')
      ? names.map((name) => template.replace('{name}', name))
      : [template.replace('{name}', 'shop').replace('{id}', 'a').replace('{key}', 'config/db')];

  const ofNames = ['?source=true', '?version=1', '?ns=prod', '/layers?over=shop&ns=prod', '/diff?from=1'];
  const others = ['/v1/kv?prefix=', '/v1/kv?prefix=config/', '/v1/events?ns=prod', '/metrics', '/health'];
  const variants = names.flatMap((name) => ofNames.map((rest) => `/v1/configs/${name}${rest}`));
  return [...templates.flatMap(fill), ...variants, ...others];
}

export async function readEverything(session: Session, role: string, url: string, names: readonly string[]) {
  for (const path of listPaths(names))
    await session.ask(role, `GET ${path}`, { delivers: DELIVERING.test(path) });

  await session.ask(role, 'POST /v3/kv/range', { body: JSON.stringify(ALL_KEYS) });
  const isComplete = new RegExp(`${btoa(LAST_KEY)}|"canceled"|"error"`);
  for (const span of [ALL_KEYS, { key: btoa('config/'), range_end: btoa('u') }]) {
    const body = JSON.stringify({ create_request: { ...span, start_revision: 1, prev_kv: true } });
    await session.ask(role, 'POST /v3/watch', { body }, isComplete);
  }
  await session.ask(role, 'GET /v1/watch?config=db', { delivers: true }, /"step"/);

  await readOverGrpc(session, role, url);
  if (role !== 'nobody') await readOverSocket(session, role, url);
}

async function readOverGrpc(session: Session, role: string, url: string): Promise<void> {
  const remote = connectEtcd({ endpoints: [url] });
  const token = session.tokens.get(role);
  try {
    const { kvs } = await remote.api.range({ key: utf8('\0'), rangeEnd: utf8('\0') }, token ? { token } : {});
    session.note(role, 'a range over gRPC', Buffer.concat(kvs.flatMap(({ key, value }) => [key, value])));
  } catch (error) {
    session.note(role, 'a range over gRPC', JSON.stringify([String(error), error]));
  } finally {
    await remote.close();
  }
}

async function readOverSocket(session: Session, role: string, url: string): Promise<void> {
  const reader = await SocketReader.open(url, { names: ['shop', 'db'] }, session.tokens.get(role));
  let frames = '';
  reader.watcher.ws.on('message', (data) => (frames += data));
  await until(() => assert.match(frames, /"t":"(config|end)"/));
  session.note(role, 'a WebSocket', frames, true);
  await reader.leave();
}
