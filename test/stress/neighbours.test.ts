/** The short form of `npm run neighbours`: no client may make a turn of a member's main thread long. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import { portsInARow } from '../support/ports.ts';
import { type Cluster, startCluster } from '../tools/bench/servers.ts';
import { SHORT } from '../tools/neighbours/data.ts';
import { MEASURED, measuredMuster, takeLongestTurn } from '../tools/neighbours/iterations.ts';
import { SCENARIOS } from '../tools/neighbours/scenarios.ts';
import { Stage } from '../tools/neighbours/stage.ts';

const TURN_MS_MAX = 50;
const PLAY_MS = 600;
/** A leader and one follower run all the code that three members do. */
const MEMBERS = 2;
/** A long step of the product comes back in every attempt, while an unlucky garbage collection does not. */
const ATTEMPTS = 3;

test('a turn that computes for too long is seen, and one that waits is not', async (t) => {
  const script = `
    const cpuMs = () => (process.threadCpuUsage().user + process.threadCpuUsage().system) / 1000;
    process.on('message', (what) => {
      if (what === 'wait') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${2 * TURN_MS_MAX});
      if (what === 'compute') for (const end = cpuMs() + ${TURN_MS_MAX + 1}; cpuMs() < end; );
      process.send('done');
    });`;
  const child = spawn(process.execPath, [MEASURED, '-e', script], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  t.after(() => child.kill());
  const turnOf = async (what: string): Promise<number> => {
    child.send(what);
    await once(child, 'message');
    return takeLongestTurn(child.pid as number);
  };
  await turnOf('start');
  assert.ok((await turnOf('compute')) > TURN_MS_MAX);
  assert.ok((await turnOf('wait')) < TURN_MS_MAX);
});

describe(`no turn takes more than ${TURN_MS_MAX} ms of CPU time`, () => {
  let cluster: Cluster;
  let stage: Stage;
  before(async () => {
    cluster = await startCluster(measuredMuster(), MEMBERS, await portsInARow(2 * MEMBERS));
    stage = new Stage(cluster, SHORT);
  });
  after(() => cluster.close());

  for (const scenario of SCENARIOS) {
    test(scenario.name, async (t) => {
      const turns: number[] = [];
      while (turns.length < ATTEMPTS && turns.every((ms) => ms > TURN_MS_MAX)) {
        await stage.prepare(scenario);
        turns.push(Math.ceil((await stage.play(scenario, PLAY_MS)) as number));
      }
      const said = `the longest turn took ${turns.join(', then ')} ms`;
      assert.ok(Math.min(...turns) <= TURN_MS_MAX, said);
      t.diagnostic(said);
    });
  }
});
