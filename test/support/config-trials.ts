/** Real instances that read a configuration, and a caller that reports on them. */
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { connect } from '@muster/sdk';
import { Child } from './child.ts';
import { until } from './until.ts';

const INSTANCE = fileURLToPath(new URL('config-trial.child.ts', import.meta.url));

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
    const args = [INSTANCE, `${endpoints}`, service, `${service}${version}-${at + 1}`, config, version];
    return new Child(process.execPath, args, { env: { ...env } });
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
  const call = async () => {
    const response = await muster.fetch(`http://${service}/items`, { method: 'POST' }).catch(() => undefined);
    await response?.arrayBuffer().catch(() => {});
    counts.all++;
    if (!response?.ok) counts.failed++;
  };

  const startMs = performance.now();
  let begun = 0;
  const timer = setInterval(() => {
    for (; begun < ((performance.now() - startMs) * perSecond) / 1000; begun++) void call();
  }, 5);
  const close = async () => {
    clearInterval(timer);
    await muster.close();
  };
  await until(() => assert.ok(counts.all >= perSecond));
  return { counts, close, [Symbol.asyncDispose]: close };
}
