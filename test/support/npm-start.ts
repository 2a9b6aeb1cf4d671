/** Runs what `npm start` runs, on free ports and outside the clone. */
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from './at-exit.ts';
import { Child } from './child.ts';
import { portsInARow } from './ports.ts';

const MAIN = fileURLToPath(new URL('../../apps/dev/src/start/main.ts', import.meta.url));

export type StartPlan = {
  /** The first member's client port. The members take six ports in a row, and DNS and the proxy the next two. */
  readonly port: number;
  readonly endpoints: readonly string[];
  readonly flags: readonly string[];
  readonly env: NodeJS.ProcessEnv;
};

export async function planStart(): Promise<StartPlan> {
  const port = await portsInARow(8);
  const adapters = [`--listen-dns=127.0.0.1:${port + 6}`, '--listen-consul-urls=', '--listen-xds-urls='];
  return {
    port,
    endpoints: [0, 2, 4].map((offset) => `http://127.0.0.1:${port + offset}`),
    flags: ['--port', String(port), `--local-proxy=${port + 7}`, ...adapters],
    env: { MUSTER_PROJECT_DIR: temporaryDirectory('start') },
  };
}

export function spawnStart({ flags, env }: StartPlan): Child {
  return new Child(process.execPath, [MAIN, ...flags], { env: { npm_command: 'start', ...env } });
}

/** Resolves when the members and the samples serve. */
export async function waitUntilUp(child: Child): Promise<Child> {
  await child.ready(async () => assert.match(child.output, /Ctrl-C stops everything in order/), 60_000);
  assert.doesNotMatch(child.output, /unrecognized environment variable MUSTER_PROJECT_DIR/);
  return child;
}
