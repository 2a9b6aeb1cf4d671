/** What befalls the members of a soak: another one leads, or one ends and starts again. */
import { type MusterCluster, type MusterMember, statusOf } from '../../support/muster.ts';

type Kind = 'move' | 'stop' | 'kill';
type Disturbance = { readonly atMs: number; readonly kind: Kind };

/** All come in this part of the load's time: what grows shows in the calm after them. */
const EVENTFUL_PART = 0.35;
const ORDER: readonly Kind[] = ['move', 'stop', 'kill'];
/** Between two there is time to settle. */
const APART_MS = 100_000;

export function disturbancesIn(lengthMs: number): readonly Disturbance[] {
  const count = Math.max(1, Math.floor((lengthMs * EVENTFUL_PART) / APART_MS));
  const everyMs = (lengthMs * EVENTFUL_PART) / count;
  return Array.from({ length: count }, (_, i) => ({
    atMs: (i + 0.5) * everyMs,
    kind: ORDER[i % ORDER.length] as Kind,
  }));
}

/** Brings it about, and says what happened. `index` goes round the members. */
export function disturb(cluster: MusterCluster, kind: Kind, index: number): Promise<string> {
  if (kind === 'move') return moveLeadership(cluster);
  const member = cluster.members[index % cluster.members.length] as MusterMember;
  return restart(member, kind === 'kill' ? 'SIGKILL' : 'SIGTERM');
}

async function restart(member: MusterMember, signal: NodeJS.Signals): Promise<string> {
  const startMs = performance.now();
  const how = await member.stop(signal);
  if (signal === 'SIGTERM' && how !== 0) throw new Error(`${member.name} ended with ${how} on SIGTERM`);
  const stoppedMs = performance.now();
  await member.start();
  const [down, up] = [stoppedMs - startMs, performance.now() - stoppedMs].map(Math.round);
  return `${member.name} ended by ${signal} in ${down} ms and served again after ${up} ms`;
}

async function moveLeadership({ members, leader }: MusterCluster): Promise<string> {
  const from = await leader();
  const target = members[(from + 1) % members.length] as MusterMember;
  const leading = members[from] as MusterMember;
  const status = await statusOf(target.clientUrl);
  if (!status) throw new Error(`${target.name} does not answer`);
  const startMs = performance.now();
  const response = await fetch(`${leading.clientUrl}/v3/maintenance/transfer-leadership`, {
    method: 'POST',
    body: JSON.stringify({ targetID: status.header.member_id }),
  });
  if (!response.ok) throw new Error(`transfer of leadership: HTTP ${response.status}`);
  const now = members[await leader()] as MusterMember;
  return `leadership from ${leading.name} to ${now.name} in ${Math.round(performance.now() - startMs)} ms`;
}
