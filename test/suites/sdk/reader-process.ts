import { fileURLToPath } from 'node:url';
import { Child } from '../../support/child.ts';

export const READER: string = fileURLToPath(new URL('reader.child.ts', import.meta.url));

/** Returns the value that a reader's process has printed last. */
export function getValue({ output }: Child): { rate: number; password?: string } | undefined {
  const last = output.match(/(?<=^has ).*$/gm)?.at(-1);
  return last && JSON.parse(last);
}

/** Starts `reader.child.ts`, and waits until it has a value. */
export async function startReader(
  endpoints: readonly string[],
  args: readonly string[],
  env = {},
): Promise<Child> {
  const child = new Child(process.execPath, [READER, ...args], {
    env: { MUSTER_ENDPOINTS: endpoints.join(), ...env },
  });
  await child.ready(async () => getValue(child) ?? Promise.reject(new Error('it has no value')));
  return child;
}
