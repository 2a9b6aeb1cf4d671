import { StartRefused } from '@muster/process';

/**
 * Throws `StartRefused` unless this is Node. A server would start on the others and say that it is ready. But Bun 1.5 then
 * fails gRPC and WebSockets, and Deno 2.9 resets every connection to a port with TLS.
 */
export function requireNode(): void {
  const { versions } = process;
  const runtime = 'bun' in versions ? 'Bun' : 'deno' in versions ? 'Deno' : undefined;
  if (runtime === undefined) return;
  const remedy = 'Install Node 26 or newer, and start it with `npx --no-install musterd`';
  throw new StartRefused(
    `Muster's server needs Node, and this is ${runtime}. ${remedy}. Your own programs can stay on ${runtime}.`,
  );
}
