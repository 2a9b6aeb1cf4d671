/** The changes that the soak makes over and over: deploys, rollouts, restarts of members, and writes. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Client } from '@muster/sdk';
import { getRollout, patchRollout, send, startRollout } from '@muster/sdk/admin';
import { Child } from '../../../support/child.ts';
import { type Faults, note } from '../../../support/journal.ts';
import { type MusterCluster, type MusterMember, statusOf } from '../../../support/muster.ts';
import { until } from '../../../support/until.ts';

const CATALOG = { service: 'catalog' };
const CATALOG_INSTANCES = 2;
const LATENCY_MS = { usual: 40, slow: 400 };
const ROLLOUT = { steps: [25, 50], every: 3, deadline: 60 };
/** Every step of a rollout ends by its deadline, but restarts of members can begin the step's time again. */
const ROLLOUT_MS_MAX = 300_000;
/** This is `ringRevisions` of the store's watch limits. */
const RING_REVISIONS = 8192;
const WRITES_AT_ONCE = 64;

export const locate = (name: string) => fileURLToPath(new URL(name, import.meta.url));

/** Starts and stops the processes of instances. Each instance has a new id, and takes the next of 250 addresses. */
export class Instances {
  readonly counts = { started: 0, drained: 0, killed: 0 };
  readonly #running = new Set<Child>();
  readonly #endpoints: readonly string[];
  readonly #faults: Faults;

  constructor(endpoints: readonly string[], faults: Faults) {
    this.#endpoints = endpoints;
    this.#faults = faults;
  }

  /** Resolves when the instance has registered. */
  async start(script: string, ...args: string[]): Promise<Child> {
    const number = this.counts.started++;
    const child = new Child(
      process.execPath,
      [locate(script), `i${number}`, `127.0.1.${1 + (number % 250)}`, ...args],
      { env: { MUSTER_ENDPOINTS: this.#endpoints.join() } },
    );
    this.#running.add(child);
    await child.ready(async () => assert.match(child.output, /^registered$/m), 120_000);
    return child;
  }

  async stop(child: Child, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const how = await child.stop(signal);
    this.#running.delete(child);
    this.counts[signal === 'SIGKILL' ? 'killed' : 'drained']++;
    if (how !== signal && how !== 'exit code 0')
      this.#faults.add('an instance', `it ended with ${how}: ${child.output}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running].map((child) => child.stop('SIGKILL')));
  }
}

/** Rolls out versions of `catalog`. By turns a version is as good as the old one, is slower, or is rolled back by hand. */
export class Rollouts {
  readonly counts = { promoted: 0, 'rolled-back': 0 };
  readonly #muster: Client;
  readonly #instances: Instances;
  #stable = { version: '1.0.0', latencyMs: LATENCY_MS.usual, children: [] as Child[] };
  #number = 0;

  constructor(muster: Client, instances: Instances) {
    this.#muster = muster;
    this.#instances = instances;
  }

  async deployFirstVersion(): Promise<void> {
    this.#stable.children = await this.#deploy(this.#stable, CATALOG_INSTANCES);
  }

  /** Runs one rollout to its end, kills an old instance under calls meanwhile, and stops the version that has lost. */
  async runNext(): Promise<void> {
    const kind = (['good', 'slow', 'withdrawn'] as const)[this.#number++ % 3];
    const version = `1.${this.#number}.0`;
    const latencyMs = kind === 'slow' ? LATENCY_MS.slow : LATENCY_MS.usual;
    await until(async () => {
      // A start whose response was lost has still begun the rollout.
      const begin = startRollout(CATALOG, { version, ...ROLLOUT });
      const { body } = await send(this.#muster, begin).catch(() => send(this.#muster, getRollout(CATALOG)));
      return body.version === version;
    });
    await this.#instances.stop(this.#stable.children.shift() as Child, 'SIGKILL');
    this.#stable.children.push(...(await this.#deploy(this.#stable, 1)));
    const canary = { version, latencyMs, children: await this.#deploy({ version, latencyMs }) };
    const { state, reason } = await this.#awaitEnd(kind === 'withdrawn');
    note(`the ${kind} version ${version} is ${state}: ${reason}`);
    this.counts[state]++;
    const losers = state === 'promoted' ? this.#stable.children : canary.children;
    if (state === 'promoted') this.#stable = canary;
    await Promise.all(losers.map((child) => this.#instances.stop(child, 'SIGTERM')));
  }

  #deploy({ version, latencyMs }: { version: string; latencyMs: number }, count = CATALOG_INSTANCES) {
    const start = () => this.#instances.start('catalog.child.ts', version, String(latencyMs));
    return Promise.all(Array.from({ length: count }, start));
  }

  async #awaitEnd(isWithdrawn: boolean) {
    for (const endMs = Date.now() + ROLLOUT_MS_MAX; Date.now() < endMs; await sleep(1000)) {
      const { state, reason, canary } = await until(
        async () => (await send(this.#muster, getRollout(CATALOG))).body,
      );
      if (state !== 'running') return { state, reason };
      if (isWithdrawn && canary?.calls)
        await until(() => send(this.#muster, patchRollout(CATALOG, { state: 'rolled-back' })));
    }
    throw new Error(`a rollout did not end in ${ROLLOUT_MS_MAX} ms`);
  }
}

async function post(url: string, body: object): Promise<void> {
  const signal = AbortSignal.timeout(30_000);
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(body), signal });
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${text}`);
}

/** Overwrites one of a hundred keys. */
export const putKey = (clientUrl: string, number: number): Promise<void> =>
  post(`${clientUrl}/v3/kv/put`, { key: btoa(`soak/${number % 100}`), value: btoa(String(number)) });

/** No flag bounds a member's ring of recent revisions, and it would look like a leak while it fills. */
export async function fillHistoryRing(clientUrl: string): Promise<void> {
  for (let number = 0; number < RING_REVISIONS; number += WRITES_AT_ONCE)
    await Promise.all(Array.from({ length: WRITES_AT_ONCE }, (_, i) => putKey(clientUrl, number + i)));
}

export async function makeLeader(cluster: MusterCluster, member: MusterMember): Promise<void> {
  await until(async () => {
    const leader = cluster.members[await cluster.leader()] as MusterMember;
    if (leader === member) return true;
    const targetID = (await statusOf(member.clientUrl))?.header.member_id;
    await post(`${leader.clientUrl}/v3/maintenance/transfer-leadership`, { targetID });
    return false;
  });
}
