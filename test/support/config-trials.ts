/** Real instances that read a configuration, and a caller that reports on them. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect } from '@muster/sdk';
import { Child } from './child.ts';
import { createCommands } from './config-commands.ts';
import { until } from './until.ts';

const INSTANCE = fileURLToPath(new URL('config-trial.child.ts', import.meta.url));

const PASSWORD = 'pw';
/** On a busy machine a caller leaves calls out, and does not pile them up. */
const IN_FLIGHT_MAX = 20;

/** The values of `pageSize` that are valid and do harm, by what an instance then does. */
export const PAGE_SIZES = { fails: -1, crashes: -2, sickens: -3, misdials: -4 } as const;

type InstanceOptions = {
  readonly service: string;
  readonly count: number;
  /** Default: the name of the service. */
  readonly config?: string;
  readonly version?: string;
  readonly env?: Readonly<Record<string, string>>;
};

/** Starts the instances `SERVICE-1` and so on. */
export async function startInstances(
  endpoints: readonly string[],
  { service, count, config = service, version = '', env }: InstanceOptions,
) {
  const children = Array.from({ length: count }, (_, at) => {
    const args = [INSTANCE, service, `${service}${version}-${at + 1}`, config, version];
    return new Child(process.execPath, args, { env: { MUSTER_ENDPOINTS: `${endpoints}`, ...env } });
  });
  const close = async () => void (await Promise.all(children.map((child) => child.stop('SIGKILL'))));
  await until(() => {
    for (const { output } of children) assert.match(output, /^has /m);
  }).catch(async (error) => {
    await close();
    throw error;
  });
  return { children, close, [Symbol.asyncDispose]: close };
}

/** Calls a service at a steady rate, and resolves when it has made the calls of one second. No call is retried, because each is a POST. */
export async function startCaller(
  endpoints: readonly string[],
  service: string,
  perSecond: number,
  options: object = {},
) {
  const muster = connect({ endpoints: [...endpoints], ...options });
  const counts = { all: 0, failed: 0 };
  let inFlight = 0;
  const call = async () => {
    inFlight++;
    const response = await muster
      .fetch(`http://${service}.muster/items`, { method: 'POST' })
      .catch(() => undefined);
    await response?.arrayBuffer().catch(() => {});
    inFlight--;
    counts.all++;
    if (!response?.ok) counts.failed++;
  };

  const startMs = performance.now();
  let due = 0;
  const timer = setInterval(() => {
    for (; due < ((performance.now() - startMs) * perSecond) / 1000; due++)
      if (inFlight < IN_FLIGHT_MAX) void call();
  }, 20);
  const close = async () => {
    clearInterval(timer);
    await muster.close();
  };
  await until(() => counts.all - counts.failed >= perSecond).catch(async (error) => {
    await close();
    throw error;
  });
  return { counts, close, [Symbol.asyncDispose]: close };
}

type ServiceOptions = InstanceOptions & {
  /** Default: 100. */
  readonly perSecond?: number;
  /** The users, whose password is `pw`. */
  readonly users?: { readonly instance: string; readonly caller: string };
};

/** `flags` are given to every command. What is started ends with the test. */
export function createTrials(t: TestContext, endpoints: readonly string[], ...flags: readonly string[]) {
  const ctl = createCommands(endpoints, ...flags);
  const set = (name: string, pageSize: number, ...more: string[]) =>
    ctl.config('set', name, JSON.stringify({ pageSize }), ...more);

  return {
    run: ctl.run,
    set,
    /** Resolves with the output. The trial is so long that only harm ends it. */
    expectRollback: (name: string, pageSize: number) =>
      ctl.fail(6, ['set', name, JSON.stringify({ pageSize }), '--every=2m']),

    /** Starts a service whose configuration has the page size 10, and a caller. */
    async start({ perSecond = 100, users, ...options }: ServiceOptions) {
      await set(options.config ?? options.service, 10);
      const env = users ? { MUSTER_USER: users.instance, MUSTER_PASSWORD: PASSWORD } : {};
      const instances = await startInstances(endpoints, { ...options, env: { ...options.env, ...env } });
      t.after(instances.close);

      const login = users ? { auth: { name: users.caller, password: PASSWORD } } : {};
      const caller = await startCaller(endpoints, options.service, perSecond, login);
      t.after(caller.close);
      return { children: instances.children, counts: caller.counts };
    },
  };
}
