import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { createLogger, type Logger } from '@muster/daemon/logger';
import type { EtcdApi } from '@muster/kv';
import { freePorts } from '../../../../test/support/ports.ts';
import { startServer } from '../compose/server.ts';
import { readCommandLine } from '../config/command-line.ts';
import { buildConfig } from '../config/config.ts';
import { memoryStorage } from '../testing/memory-storage.ts';
import { secure } from './housekeeping.ts';

const ROOT = { name: 'root', password: 'configured' };
const log = {
  info() {},
  warn: assert.fail,
  error: ({ err }: { err: Error }) => assert.fail(err),
} as unknown as Logger;

async function start(t: TestContext): Promise<EtcdApi> {
  const url = `http://127.0.0.1:${await freePorts(1)}`;
  const flags = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, '--bcrypt-cost=4'];
  const server = await startServer({
    config: { ...buildConfig(readCommandLine(flags, {})), listenPeerUrls: [] },
    logger: createLogger({ level: 'error', format: 'console', outputs: ['stderr'] }),
    openStorage: memoryStorage(),
    onFatal: assert.ifError,
    onRemoved: () => {},
  });
  t.after(() => server.stop());
  await server.serving();
  return server.api;
}

for (const [what, earlier] of [
  ['another password', { password: 'other' }],
  ['no password', { password: '', noPassword: true }],
] as const) {
  test(`a root with ${what} gets the configured one`, async (t) => {
    const api = await start(t);
    await api.userAdd({ name: 'root', ...earlier });
    await secure(api, ROOT.password, log);
    await api.authenticate(ROOT);
  });
}

for (const step of ['userDelete', 'userAdd', 'userGrantRole', 'authEnable'] as const) {
  test(`root gets its password if another member overtakes this one before ${step}`, async (t) => {
    const api = await start(t);
    await api.userAdd({ name: 'root', password: 'other' });
    await secure(
      interrupted(api, step, () => secure(api, ROOT.password, log)),
      ROOT.password,
      log,
    );
    await api.authenticate(ROOT);
  });

  test(`root gets its password if another member deletes it before ${step}, and stops`, async (t) => {
    const api = await start(t);
    await api.userAdd({ name: 'root', password: 'other' });
    const deleteRoot = () => api.userDelete({ name: 'root' }).catch(() => {});
    await secure(interrupted(api, step, deleteRoot), ROOT.password, log);
    await api.authenticate(ROOT);
  });
}

/** Runs `other` before the first call of `step`. */
function interrupted(api: EtcdApi, step: keyof EtcdApi, other: () => Promise<unknown>): EtcdApi {
  let done: Promise<unknown> | undefined;
  const call = async (...args: unknown[]) => {
    done ??= other();
    await done;
    return Reflect.apply(api[step] as () => unknown, api, args);
  };
  return { ...api, [step]: call };
}
