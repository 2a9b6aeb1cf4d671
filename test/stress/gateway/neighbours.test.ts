/** The short form of `npm run neighbours`: no client may make a turn of a member's main thread long. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import { portsInARow } from '../../support/ports.ts';
import { type Cluster, startCluster } from '../../tools/bench/servers.ts';
import { SHORT } from '../../tools/neighbours/data.ts';
import {
  type LongestTurn,
  MEASURED,
  measuredMuster,
  takeLongestTurn,
} from '../../tools/neighbours/iterations.ts';
import { SCENARIOS } from '../../tools/neighbours/scenarios.ts';
import { Stage } from '../../tools/neighbours/stage.ts';

const TURN_MS_MAX = 50;
/** The limit with collections and page faults, so that a long step cannot hide in a collection. */
const WHOLE_TURN_MS_MAX = 150;
const PLAY_MS = 600;
/** A leader and one follower run all the code that three members do. */
const MEMBERS = 2;
/** A long step of the product comes back in every attempt, while a hiccup of the machine does not. */
const ATTEMPTS = 3;

function isShort({ cpuMs, workMs }: LongestTurn): boolean {
  return workMs <= TURN_MS_MAX && cpuMs <= WHOLE_TURN_MS_MAX;
}

function formatTurn({ cpuMs, workMs }: LongestTurn): string {
  return `${Math.ceil(cpuMs)} ms (${Math.ceil(workMs)} ms of work)`;
}

test('a turn that computes for too long is seen, and one that waits or collects garbage is not', async (t) => {
  const script = `
    const cpuMs = () => (process.threadCpuUsage().user + process.threadCpuUsage().system) / 1000;
    globalThis.objects = Array.from({ length: 3_000_000 }, (_, index) => ({ index }));
    gc();
    process.on('message', (what) => {
      if (what === 'collect') for (const end = cpuMs() + ${2 * TURN_MS_MAX}; cpuMs() < end; ) gc();
      if (what === 'wait') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${2 * TURN_MS_MAX});
      if (what === 'compute') for (const end = cpuMs() + ${1.5 * TURN_MS_MAX}; cpuMs() < end; );
      process.send('done');
    });`;
  const child = spawn(process.execPath, [MEASURED, '--expose-gc', '-e', script], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  t.after(() => child.kill());
  const turnOf = async (what: string): Promise<LongestTurn> => {
    child.send(what);
    await once(child, 'message');
    return takeLongestTurn(child.pid as number);
  };
  await turnOf('start');
  assert.ok((await turnOf('compute')).workMs > TURN_MS_MAX);
  assert.ok((await turnOf('wait')).cpuMs < TURN_MS_MAX);
  const collecting = await turnOf('collect');
  assert.ok(collecting.cpuMs > TURN_MS_MAX);
  assert.ok(collecting.workMs < TURN_MS_MAX);
});

describe(`no turn works for more than ${TURN_MS_MAX} ms of CPU time`, () => {
  let cluster: Cluster;
  let stage: Stage;
  before(async () => {
    cluster = await startCluster(measuredMuster(), MEMBERS, await portsInARow(2 * MEMBERS));
    stage = new Stage(cluster, SHORT);
  });
  after(() => cluster.close());

  for (const scenario of SCENARIOS) {
    test(scenario.name, async (t) => {
      const turns: LongestTurn[] = [];
      while (turns.length < ATTEMPTS && !turns.some(isShort)) {
        await stage.prepare(scenario);
        turns.push((await stage.play(scenario, PLAY_MS)) as LongestTurn);
      }
      const said = `the longest turn took ${turns.map(formatTurn).join(', then ')}`;
      assert.ok(turns.some(isShort), said);
      t.diagnostic(said);
    });
  }
});
