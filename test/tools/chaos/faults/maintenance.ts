/** What operators do while all goes on: compaction, defragmentation, backups, and members that come and go. */
import { createHash } from 'node:crypto';
import { post } from '../../../support/etcd-json.ts';
import type { Machine } from '../machine.ts';
import { type Fault, type FaultContext, SKIPPED } from './fault.ts';
import { withMachine } from './process-faults.ts';

const CALL_MS = 5_000;

const compaction: Fault = async (context) => {
  const { cluster, prng } = context;
  let done = 0;
  for (let i = prng.int(1, 4); i > 0; i--) {
    const machine = cluster.serving.length > 0 ? prng.pick([...cluster.serving]) : undefined;
    const status = machine && (await cluster.status(machine));
    if (!machine || !status) continue;
    const revision = Number(status.header.revision) - prng.pick([0, 10, 200, 2_000]);
    if (revision <= 1) continue;
    context.note(`compaction at ${revision} by ${machine.member}`);
    const request = { revision, physical: prng.chance(0.5) };
    done += await post(machine.clientUrl, '/v3/kv/compaction', request, CALL_MS).then(
      () => 1,
      () => 0,
    );
    await context.hold(prng.int(100, 1_500));
  }
  return done === 0 ? SKIPPED : `${done} compactions`;
};

const defragmentation: Fault = async (context) => {
  const { cluster, prng } = context;
  const machines = prng.shuffle([...cluster.serving]).slice(0, prng.int(1, cluster.machines.length));
  let done = 0;
  for (const machine of machines) {
    context.note(`${machine.member} is defragmented`);
    done += await post(machine.clientUrl, '/v3/maintenance/defragment', {}, CALL_MS).then(
      () => 1,
      () => 0,
    );
  }
  return done === 0 ? SKIPPED : `${done} members`;
};

/** A backup that is taken under way has the checksum that it ends with. */
const backup: Fault = async (context) => {
  const { cluster, prng } = context;
  const machine = cluster.serving.length > 0 ? prng.pick([...cluster.serving]) : undefined;
  if (!machine) return SKIPPED;
  context.note(`backup of ${machine.member}`);
  const response = await fetch(`${machine.clientUrl}/v3/maintenance/snapshot`, {
    method: 'POST',
    body: '{}',
    signal: AbortSignal.timeout(15_000),
  }).then(
    (answer) => (answer.ok ? answer.text() : undefined),
    () => undefined,
  );
  const bytes = response === undefined ? undefined : blobs(response);
  if (!bytes) return SKIPPED;
  const [file, sum] = [bytes.subarray(0, -32), bytes.subarray(-32)];
  if (!createHash('sha256').update(file).digest().equals(sum)) {
    cluster.report.violated(
      'store-hash',
      `the backup of ${machine.member} has another checksum than it says`,
    );
  }
  return `${file.length} bytes`;
};

/** `undefined` when the stream was cut short. */
function blobs(text: string): Buffer | undefined {
  const parts: Buffer[] = [];
  let remaining = '1';
  for (const line of text.split('\n').filter((part) => part !== '')) {
    const { result } = JSON.parse(line) as { result?: { blob?: string; remaining_bytes?: string } };
    if (!result) return undefined;
    parts.push(Buffer.from(result.blob ?? '', 'base64'));
    remaining = result.remaining_bytes ?? '0';
  }
  return remaining === '0' ? Buffer.concat(parts) : undefined;
}

/** One change of the membership at a time. */
let changing = false;

const replace = (asLearner: boolean): Fault =>
  withMachine(async (context, machine) => {
    if (changing) return SKIPPED;
    changing = true;
    try {
      return await replaced(context, machine, asLearner);
    } finally {
      changing = false;
    }
  });

async function replaced(context: FaultContext, machine: Machine, asLearner: boolean): Promise<string> {
  const { cluster, prng } = context;
  const former = machine.member;
  // Most lose their disk first; some are taken out while they serve, and end by themselves.
  const killed = prng.chance(0.7);
  context.note(
    `${former} ${killed ? 'dies' : 'is taken out'} and is replaced as ${asLearner ? 'learner' : 'voter'}`,
  );
  if (killed) await machine.stop('SIGKILL');
  try {
    await cluster.replace(machine, asLearner);
  } catch (error) {
    context.note(`the replacement of ${former} is put off: ${error}`);
    return SKIPPED;
  }
  return `${former} -> ${machine.member}`;
}

export const MAINTENANCE: Readonly<Record<string, Fault>> = {
  compaction,
  defragmentation,
  backup,
  'replace-as-learner': replace(true),
  'replace-as-voter': replace(false),
};
