/** Faults of disks. */
import type { Machine } from '../machine.ts';
import { wait } from '../workloads/pace.ts';
import type { Fault, FaultContext } from './fault.ts';
import { withMachine } from './process-faults.ts';

/** What the log writes with, each write its own sync, and what the store writes and syncs with. */
const WRITES = 'pwrite64,pwritev,fdatasync,fsync,msync';
const ATTACH_MS = 300;
const END_MS = 1_500;

const fullDisk = withMachine(async (context, machine) => {
  const { prng } = context;
  const left = prng.pick([0, 0, 0, 20_000]);
  const ms = prng.int(4_000, 9_000);
  context.note(`the disk of ${machine.member} is full but for ${left} bytes`);
  const told = machine.writes(/the disk is full|ENOSPC|no space left/i, ms + 2_000);
  // What it cannot go on without it may end itself of; it must be well again once there is room.
  machine.mayEnd = true;
  machine.fill(left);
  try {
    await context.hold(ms);
    const free = machine.freeBytes();
    const felt = await Promise.race([told, Promise.resolve(false)]);
    const ended = machine.running ? '' : ', and the member ended itself';
    return felt || free < 65_536 ? `${free} bytes free${felt ? ', said in the log' : ''}${ended}` : undefined;
  } finally {
    machine.unfill();
    await revive(context, machine);
  }
});

/** Every write and sync takes longer by so much. */
const slowDisk = withMachine((context, machine) =>
  injected(context, machine, `delay_exit=${context.prng.int(2, 60) * 1000}`, context.prng.int(3_000, 8_000)),
);

/** One write or sync, or a few, hang for seconds. */
const stalledDisk = withMachine((context, machine) =>
  injected(
    context,
    machine,
    `delay_enter=${context.prng.int(1_000, 4_000) * 1000}:when=1..${context.prng.int(1, 3)}`,
    context.prng.int(3_000, 7_000),
  ),
);

/** After one that failed nothing is known of what was written: the member must end, or have acknowledged nothing. */
const failingSync = withMachine(async (context, machine) => {
  machine.mayEnd = true;
  try {
    return await injected(
      context,
      machine,
      `error=EIO:when=1..${context.prng.int(1, 12)}`,
      context.prng.int(1_500, 4_000),
    );
  } finally {
    await revive(context, machine);
  }
});

async function injected(
  context: FaultContext,
  machine: Machine,
  how: string,
  ms: number,
): Promise<string | undefined> {
  const { term } = context.cluster;
  context.note(`writes and syncs of ${machine.member}: ${how}`);
  const tracer = machine.inject(`${WRITES}:${how}`);
  let calls = 0;
  try {
    await context.hold(ms + ATTACH_MS);
  } finally {
    calls = await tracer.detach();
  }
  const elected = context.cluster.term > term ? `, term ${term} -> ${context.cluster.term}` : '';
  return calls === 0
    ? undefined
    : `${calls} calls${elected}${machine.running ? '' : ', and the member ended itself'}`;
}

/** Whoever is about to end itself is given the time for it. */
async function revive(context: FaultContext, machine: Machine): Promise<void> {
  await wait(END_MS);
  await context.cluster.mustStart(machine);
  machine.mayEnd = false;
}

export const DISK_FAULTS: Readonly<Record<string, Fault>> = {
  'full-disk': fullDisk,
  'slow-disk': slowDisk,
  'stalled-disk': stalledDisk,
  'failing-sync': failingSync,
};
