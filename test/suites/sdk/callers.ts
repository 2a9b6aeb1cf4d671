/** Processes that call a service, for tests of drains. */
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import type { DrainReport } from '@muster/sdk';
import { Child } from '../../support/child.ts';

const CALLER = fileURLToPath(new URL('caller.child.ts', import.meta.url));
const callers: Child[] = [];

/** Resolves when a client called `name` follows `service` at `endpoint`. */
export async function startCaller(service: string, name: string, endpoint: string): Promise<Child> {
  const child = new Child(process.execPath, [CALLER, service, name], { env: { MUSTER_ENDPOINTS: endpoint } });
  callers.push(child);
  await child.ready(async () => assert.match(child.output, /^ready$/m));
  return child;
}

export const stopCallers = () => Promise.all(callers.splice(0).map((child) => child.stop('SIGKILL')));

export const names = ({ observers }: DrainReport) =>
  observers.map(({ client, seen }) => `${client} ${seen ? 'has' : 'has not'} seen it`).sort();
