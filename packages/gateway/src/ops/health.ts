/** etcd's health endpoints: `/health`, `/livez` and `/readyz`. */

import { GrpcCode, KvError, permitted, unless } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, StatusResult } from '@muster/kv';
import { PROBE_KEY } from '../rate/rate-exempt.ts';

/** `reason` is empty when the member is healthy. */
type MemberHealth = { readonly ok: boolean; readonly reason: string };

type ProbeOptions = EtcdCallOptions & { readonly isEnablingAuth?: (() => boolean) | undefined };

type HealthQuery = {
  /** Alarms to ignore, such as `NOSPACE`. */
  readonly exclude: readonly string[];
  /** Lets the check pass without a leader. */
  readonly serializable: boolean;
};

/** The alarms that make a member unhealthy. */
export const ALARMS = ['NOSPACE', 'CORRUPT'] as const;

const PROBE = { key: new TextEncoder().encode(PROBE_KEY), keysOnly: true, limit: 1 } as const;

const ENABLING_AUTH = { code: GrpcCode.UNAVAILABLE, text: 'authentication is being enabled' };

async function read(api: EtcdApi, serializable: boolean, options: ProbeOptions): Promise<void> {
  const answer = await permitted(api.range({ ...PROBE, serializable }, options));
  // Probes use the server's own permissions, so they pass where a client's read would not.
  if (!serializable && options.isEnablingAuth?.())
    throw new KvError('UNAVAILABLE', { remote: ENABLING_AUTH });
  if (answer !== undefined || serializable) return;
  // This call needs a quorum but no login. etcd lacks it or keeps it for root before 3.7, but denies a read only after it has reached one.
  await permitted(unless('UNIMPLEMENTED', api.authStatus(options)));
}

/** Implements `/health`: checks the alarms, then the leader, then a read. */
export async function checkHealth(
  api: EtcdApi,
  query: HealthQuery,
  options: ProbeOptions,
): Promise<MemberHealth> {
  try {
    const answer = await permitted(api.alarm({ action: 'get', memberId: 0n, alarm: 'none' }, options));
    const excluded = new Set(query.exclude);
    const raised = (answer?.alarms ?? [])
      .map(({ alarm }) => alarm.toUpperCase())
      .filter((name) => !excluded.has(name));
    const status = await permitted(api.status(options));
    // The member's own disk error is more informative than the alarm's name.
    const trouble = excluded.has('NOSPACE') || !status ? undefined : findDiskError(status);
    if (trouble !== undefined) return unhealthy(`ALARM NOSPACE: ${trouble}`);
    for (const name of ALARMS) {
      if (raised.includes(name)) return unhealthy(`ALARM ${name}`);
    }
    if (!query.serializable && status?.leader === 0n) return unhealthy('RAFT NO LEADER');
    await read(api, query.serializable, options);
    return { ok: true, reason: '' };
  } catch (thrown) {
    return unhealthy(`RANGE ERROR:${KvError.from(thrown).message}`);
  }
}

/** Finds the disk error that a Muster member adds to etcd's usual status errors. */
function findDiskError({ errors }: StatusResult): string | undefined {
  return errors.find((error) => !error.startsWith('memberID:') && !error.startsWith('etcdserver: '));
}

const unhealthy = (reason: string): MemberHealth => ({ ok: false, reason });

/** Resolves if the check passes, and rejects with the reason otherwise. */
type Check = (api: EtcdApi, options: ProbeOptions) => Promise<void>;

const serializableRead: Check = (api, options) => read(api, true, options);

export const linearizableRead: Check = (api, options) => read(api, false, options);

const dataCorruption: Check = async (api, options) => {
  const answer = await permitted(api.alarm({ action: 'get', memberId: 0n, alarm: 'corrupt' }, options));
  if (answer !== undefined && answer.alarms.length > 0) throw new Error('alarm activated: CORRUPT');
};

const ownDisk: Check = async (api, options) => {
  const status = await permitted(api.status(options));
  const trouble = status && findDiskError(status);
  if (trouble !== undefined) throw new Error(trouble);
};

const nonLearner: Check = async (api, options) => {
  if ((await permitted(api.status(options)))?.isLearner) throw new Error('not supported for learner');
};

export type NamedChecks = readonly (readonly [name: string, check: Check])[];

export const CHECKS_BY_PATH: Readonly<Record<string, NamedChecks>> = {
  '/livez': [['serializable_read', serializableRead]],
  '/readyz': [
    ['data_corruption', dataCorruption],
    ['serializable_read', serializableRead],
    ['linearizable_read', linearizableRead],
    ['non_learner', nonLearner],
    ['disk', ownDisk],
  ],
};

type ChecksQuery = { readonly verbose: boolean; readonly exclude: readonly string[] };

/** Runs the checks concurrently. `text` is the response body; it lists them on failure or with `verbose`. */
export async function runChecks(
  checks: NamedChecks,
  query: ChecksQuery,
  run: (name: string, check: Check) => Promise<void>,
): Promise<{ readonly ok: boolean; readonly text: string }> {
  let ok = true;
  const wanted = checks.filter(([name]) => !query.exclude.includes(name));
  const lines = await Promise.all(
    wanted.map(async ([name, check]) => {
      try {
        await run(name, check);
        return `[+]${name} ok\n`;
      } catch (thrown) {
        ok = false;
        return `[-]${name} failed: ${(thrown as Error).message}\n`;
      }
    }),
  );
  if (!ok) return { ok, text: `${lines.join('')}\n` };
  return { ok, text: query.verbose ? `${lines.join('')}ok\n` : 'ok\n' };
}
