/** Faults of processes: they die, stand still, are started again, hand over, and their clocks jump. */
import type { Machine } from '../machine.ts';
import { wait } from '../workloads/pace.ts';
import { type Fault, type FaultContext, SKIPPED } from './fault.ts';

const LEADER_CHANCE = 0.5;
/** A shifted clock is looked up again every second, and the date in answers is made anew every second. */
const CLOCK_READ_MS = 2_200;

/** Does something with one claimed machine, and gives it back. */
export function withMachine(
  work: (context: FaultContext, machine: Machine) => Promise<string | undefined>,
): Fault {
  return async (context) => {
    const machine = context.cluster.claim(context.prng, context.prng.chance(LEADER_CHANCE));
    if (!machine) return SKIPPED;
    try {
      return await work(context, machine);
    } finally {
      machine.claimed = false;
    }
  };
}

function electedSince(context: FaultContext, term: number): string {
  return context.cluster.term > term ? `, term ${term} -> ${context.cluster.term}` : '';
}

const kill = withMachine(async (context, machine) => {
  const { cluster, prng } = context;
  const { term } = cluster;
  context.note(`kill -9 ${machine.member}${machine === cluster.leader ? ', the leader' : ''}`);
  const how = await machine.stop('SIGKILL');
  await context.hold(prng.chance(0.4) ? 0 : prng.int(100, 6_000));
  await cluster.mustStart(machine);
  return how === 'SIGKILL' ? `ended with ${how}${electedSince(context, term)}` : undefined;
});

/** A majority, or all, at one moment: what was acknowledged is on the disks alone. */
const killMany: Fault = async (context) => {
  const { cluster, prng } = context;
  const free = prng.shuffle([...cluster.free]);
  const least = Math.floor(cluster.machines.length / 2) + 1;
  if (free.length < least) return SKIPPED;
  const victims = free.slice(0, prng.chance(0.5) ? free.length : least);
  for (const machine of victims) machine.claimed = true;
  try {
    context.note(`kill -9 ${victims.map(({ member }) => member).join(' ')}`);
    const how = await Promise.all(victims.map((machine) => machine.stop('SIGKILL')));
    await context.hold(prng.int(0, 1_500));
    await Promise.all(victims.map((machine) => cluster.mustStart(machine)));
    return how.every((end) => end === 'SIGKILL') ? `${victims.length} ended with SIGKILL` : undefined;
  } finally {
    for (const machine of victims) machine.claimed = false;
  }
};

const pause = withMachine(async (context, machine) => {
  const { cluster, prng } = context;
  const { term } = cluster;
  context.note(`${machine.member}${machine === cluster.leader ? ', the leader,' : ''} stands still`);
  machine.pause();
  try {
    await context.hold(prng.int(300, 9_000));
    return machine.state() === 'T' ? `stopped${electedSince(context, term)}` : undefined;
  } finally {
    machine.resume();
  }
});

const restart = withMachine(async (context, machine) => {
  const { cluster } = context;
  const { term } = cluster;
  context.note(`${machine.member} is restarted in order`);
  const how = await machine.stop('SIGTERM');
  await cluster.mustStart(machine);
  if (how !== 'exit code 0')
    cluster.report.violated('fatal', `${machine.member} was stopped: ${how}\n${machine.tail}`);
  return `${how}${electedSince(context, term)}`;
});

const rollingRestart: Fault = async (context) => {
  const { cluster, prng } = context;
  context.note('rolling restart');
  let restarted = 0;
  for (const machine of prng.shuffle([...cluster.machines])) {
    if (context.over() || !cluster.free.includes(machine)) continue;
    machine.claimed = true;
    try {
      await machine.stop('SIGTERM');
      await cluster.mustStart(machine);
      restarted++;
    } finally {
      machine.claimed = false;
    }
    await context.hold(prng.int(0, 800));
  }
  return restarted === 0 ? SKIPPED : `${restarted} restarted`;
};

const transfer: Fault = async (context) => {
  const { cluster, prng } = context;
  const { leader, term } = cluster;
  const others = cluster.serving.filter((machine) => machine !== leader);
  if (!leader || others.length === 0) return SKIPPED;
  let done = 0;
  for (let i = prng.int(1, 3); i > 0; i--) {
    const target = prng.pick(cluster.serving.filter((machine) => machine !== cluster.leader));
    const status = target && (await cluster.status(target));
    if (!status) continue;
    context.note(`leadership to ${target.member}`);
    const moved = cluster.ask(
      '/v3/maintenance/transfer-leadership',
      { targetID: status.header.member_id },
      3_000,
    );
    done += await moved.then(
      () => 1,
      () => 0,
    );
    await context.hold(prng.int(100, 1_500));
  }
  // With other faults about it may well be refused: then nothing was done.
  return done === 0 ? SKIPPED : `${done} moved${electedSince(context, term)}`;
};

/** Wall clocks alone: of time that passes they know nothing. */
const clockJump = withMachine(async (context, machine) => {
  const { prng } = context;
  const jumps = Array.from({ length: prng.int(1, 3) }, () => {
    const size = prng.pick([2, 15, 120, 3_600, 86_400, 31_536_000]);
    return prng.chance(0.5) ? size : -size;
  });
  let felt = 0;
  try {
    for (const seconds of jumps) {
      context.note(`the clock of ${machine.member} is ${seconds} s off`);
      machine.setClock(seconds);
      await wait(CLOCK_READ_MS);
      const seen = await machine.clockOffset().catch(() => 0);
      if (Math.abs(seen - seconds) < 1.9) felt++;
      await context.hold(prng.int(0, 3_000));
    }
  } finally {
    machine.setClock(0);
  }
  return felt === 0 ? undefined : `${felt} of ${jumps.length} jumps seen at the member`;
});

export const PROCESS_FAULTS: Readonly<Record<string, Fault>> = {
  kill,
  'kill-many': killMany,
  pause,
  restart,
  'rolling-restart': rollingRestart,
  transfer,
  'clock-jump': clockJump,
};
