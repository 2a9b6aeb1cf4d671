/** What the tests of the guide's stacks share: an example installed from the packed tarballs, and a rolling restart. */
import assert from 'node:assert/strict';
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Client } from '@muster/sdk';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { install } from '../../../support/npm.ts';
import { packed, plainEnv } from '../../../support/packed.ts';
import { until } from '../../../support/until.ts';

const EXAMPLES = fileURLToPath(new URL('../../../../apps/examples/stacks/', import.meta.url));
const CALLERS = 4;
/** Each step of a rolling restart is followed by at least this many calls. */
const CALLS_PER_STEP = 20;

/** Copies `apps/examples/stacks/<name>` out of the repository, and installs its dependencies and the packed packages. */
export async function installExample(
  name: string,
  packages: readonly string[] = [NAMES.sdk],
): Promise<string> {
  const cwd = join(temporaryDirectory(name), name);
  cpSync(join(EXAMPLES, name), cwd, { recursive: true });
  // `setup:interop` installs what an example in Python needs.
  if (existsSync(join(cwd, 'requirements.txt'))) return cwd;
  const tarballs: string[] = [];
  for (const one of packages) tarballs.push(await packed(one));
  await install(cwd, tarballs);
  return cwd;
}

/** The environment of a user's program that belongs to this registry. It has this Node first in its `PATH`. */
export const envOf = (endpoints: readonly string[]): NodeJS.ProcessEnv => ({
  ...plainEnv(),
  MUSTER_ENDPOINTS: endpoints.join(),
});

/** Starts a process that registers `service`, and answers every request after 10 ms with `<service> <process id>`. */
export function spawnInstance(cwd: string, endpoints: readonly string[], service: string): Child {
  const source = `
    import { createServer } from 'node:http';
    import { connect } from '${NAMES.sdk}';
    const answer = (res) => setTimeout(() => res.end('${service} ' + process.pid), 10);
    const server = createServer((req, res) => req.resume().on('end', () => answer(res))).listen(0);
    await connect().services.register({ name: '${service}', server });`;
  return new Child(process.execPath, ['--input-type=module', '-e', source], { cwd, env: envOf(endpoints) });
}

type RollingRestart = {
  readonly muster: Client;
  readonly service: string;
  /** Starts a process that registers one instance, and that drains at SIGTERM. */
  readonly spawn: () => Child;
  /** Makes one call that must not be repeated, such as a POST. It resolves with a text that tells the instance. */
  readonly call: () => Promise<string>;
};

/** Replaces three instances one by one under constant calls. No call may fail, and all six instances must get some. */
export async function rollingRestart({ muster, service, spawn, call }: RollingRestart): Promise<void> {
  await using view = await muster.services.discover(service);
  const children: Child[] = [];
  const start = async () => {
    const known = view.instances.length;
    const child = spawn();
    children.push(child);
    await child.ready(async () => assert.equal(view.instances.length, known + 1), 60_000);
  };
  const answers = new Set<string>();
  const failures: string[] = [];
  let calls = 0;
  let isCalling = true;
  const keepCalling = async () => {
    for (; isCalling; calls++) {
      await call().then(
        (answer) => answers.add(answer),
        (error) => failures.push(String(error)),
      );
    }
  };
  const answeredBy = async (instances: number) => {
    const enough = calls + CALLS_PER_STEP;
    await until(() => failures.length > 0 || (answers.size >= instances && calls >= enough));
    assert.deepEqual(failures, []);
  };
  let callers: Promise<void>[] = [];
  try {
    for (let i = 0; i < 3; i++) await start();
    callers = Array.from({ length: CALLERS }, keepCalling);
    await answeredBy(3);
    for (const [i, old] of [...children].entries()) {
      assert.match(await old.stop(), /^(exit code (0|143)|SIGTERM)$/, old.output);
      await until(() => view.all.length === 2);
      await start();
      await answeredBy(4 + i);
    }
  } finally {
    isCalling = false;
    await Promise.all(callers);
    await Promise.all(children.map((child) => child.stop()));
  }
  assert.deepEqual(failures, []);
  assert.equal(answers.size, 6, [...answers].join());
}
