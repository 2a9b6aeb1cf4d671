/** Locks of the SDK between programs that are stopped for longer than the ttl, on members of which one is killed. */
import assert from 'node:assert/strict';
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { checkLock, type FencedWrite, type Hold } from '../../../suites/model/lock-rules.ts';
import { atExit } from '../../../support/at-exit.ts';
import { type MusterMember, startMuster } from '../../../support/muster.ts';

const PROGRAM = fileURLToPath(new URL('locks.child.ts', import.meta.url));
const PROGRAMS = 3;
const NAMES = Array.from({ length: Number(process.env.LOCKS ?? 10) }, (_, i) => `lock/${i}`);
/** The long form is `HAND_OVERS=10000 LOCKS=50`. It takes about ten minutes. */
const HAND_OVERS = Number(process.env.HAND_OVERS ?? 30);
/** Writes that come too late, of holders that stood still. */
const REFUSED_MIN = 3;
const STOPPED_MS = 3_300;

type News = Hold & {
  readonly name: string;
  readonly write?: true;
  readonly isLost: boolean;
  readonly isLostAtStart?: true;
};

/** What a lock protects: it keeps the largest fence, and refuses smaller ones. */
class Protected {
  readonly holds: Hold[] = [];
  readonly writes: FencedWrite[] = [];
  refused = 0;
  lost = 0;
  lostAtStart = 0;

  hear({ write, isLost, isLostAtStart, ...hold }: News): void {
    if (isLostAtStart) this.lostAtStart++;
    else if (!write) {
      this.holds.push(hold);
      if (isLost) this.lost++;
    } else if (hold.token < (this.writes.at(-1)?.token ?? 0)) this.refused++;
    else this.writes.push({ revision: this.writes.length, token: hold.token });
  }
}

test('no lock is held by two, though its holders stand still for longer than its ttl', async (t) => {
  const cluster = await startMuster(3);
  const things = new Map(NAMES.map((name) => [name, new Protected()]));
  const sum = (of: (thing: Protected) => number) =>
    [...things.values()].reduce((total, thing) => total + of(thing), 0);
  const programs = Array.from({ length: PROGRAMS }, () => start(cluster.endpoints, things));
  const exits = programs.map((program) => once(program, 'exit'));
  const earlyExit = Promise.race(exits).then(([code, signal]) =>
    assert.fail(`a program ended early with ${signal ?? `exit code ${code}`}`),
  );
  try {
    await Promise.race([earlyExit, Promise.all(programs.map((program) => once(program, 'message')))]);
    const killed = cluster.members[await cluster.leader()] as MusterMember;
    await killed.stop('SIGKILL');
    // The programs keep trying this port, so another test's cluster must not get it.
    const placeholder = createServer((socket) => socket.destroy());
    placeholder.listen(Number(new URL(killed.clientUrl).port), '127.0.0.1');
    t.after(() => placeholder.close());
    for (
      let i = 0;
      sum(({ holds }) => holds.length) < HAND_OVERS || sum(({ refused }) => refused) < REFUSED_MIN;
      i++
    ) {
      const stopped = [programs[i % PROGRAMS], programs[(i + 1) % PROGRAMS]];
      for (const program of stopped) program?.kill('SIGSTOP');
      await delay(STOPPED_MS);
      for (const program of stopped) program?.kill('SIGCONT');
      await Promise.race([earlyExit, delay(300)]);
    }
    for (const program of programs) program.send('end');
    assert.deepEqual(
      await Promise.all(exits),
      programs.map(() => [0, null]),
    );
  } finally {
    for (const program of programs) program.kill('SIGKILL');
    await cluster.close();
  }
  const [holds, lost, refused] = [
    sum((thing) => thing.holds.length),
    sum((thing) => thing.lost),
    sum((thing) => thing.refused),
  ];
  t.diagnostic(`${holds} hand-overs, ${lost} locks lost by their holders, ${refused} late writes refused`);
  t.diagnostic(`${sum((thing) => thing.lostAtStart)} more were lost before their function began`);
  const violations = [...things].flatMap(([name, { holds, writes }]) =>
    checkLock(holds, writes).map((text) => `${name}: ${text}`),
  );
  assert.deepEqual(violations, []);
});

function start(endpoints: readonly string[], things: ReadonlyMap<string, Protected>): ChildProcess {
  const env = { ...process.env, MUSTER_ENDPOINTS: endpoints.join() };
  const program = fork(PROGRAM, NAMES, { env });
  program.once(
    'exit',
    atExit(() => program.kill('SIGKILL')),
  );
  return program.on('message', (news: News) => things.get(news.name)?.hear(news));
}
