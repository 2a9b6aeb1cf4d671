/** Connects the whole SDK, with its calls by name. It is a file of its own, because `musterd url` loads none of that. */
import type { ConnectOptions } from '@muster/sdk';
import { type ClientWithCalls, connectWithCalls } from '@muster/sdk/calls';
import { type Reached, reachRegistry } from './registry-client.ts';

export type OpenRegistry = Reached<ClientWithCalls>;

export function openRegistry(
  flags: object,
  options: ConnectOptions = {},
  env = process.env,
): Promise<OpenRegistry> {
  return reachRegistry(flags, options, env, () => connectWithCalls(options));
}
