/** Finds the layer that a command line names, and reads from it. */

import type { LaneScope, LayerId } from '@muster/contract';
import { type ConfigSummary, isConfigName } from '@muster/contract';
import { type ApiRequest, type ApiResponse, configs } from '@muster/sdk/admin';
import { findProblem, type RegistryClient } from '../../client/registry.ts';
import type { VerbCall } from '../../parser/command.ts';
import { badArgs, CommandFailure } from '../../process/failure.ts';
import { readLane, readNamespace } from '../service/scope.ts';

const NAMES_SHOWN = 20;

export const readScope = (call: VerbCall): LaneScope => ({ ns: readNamespace(call), lane: readLane(call) });

/** Takes the name from the first of at most `argsMax` arguments. */
export function readLayer(call: VerbCall, verb: string, argsMax = 1): LayerId {
  const [name] = call.args;
  if (call.args.length > argsMax)
    throw badArgs(`config ${verb} takes ${argsMax} arguments at most, got ${call.args.length}`);
  // No URL can have only dots as a segment of its path.
  if (!isConfigName(name) || name === '.' || name === '..')
    throw badArgs(
      `config ${verb} needs a name such as orders, without @ or spaces${name ? `, got ${name}` : ''}`,
    );

  return { name, ...readScope(call) };
}

export function parseVersion(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^[1-9]\d{0,14}$/.test(text))
    throw badArgs(`expected the number of a version, as config history shows it, got ${text}`);
  return Number(text);
}

/** Sends a request about a layer. If no configuration has its name, the failure lists those that exist. */
export async function sendAbout<T>(
  registry: RegistryClient,
  { name, ...scope }: LayerId,
  request: ApiRequest<T>,
): Promise<ApiResponse<T>> {
  try {
    return await registry.send(request);
  } catch (error) {
    if (findProblem(error)?.code !== 'NOT_FOUND') throw error;

    const list = await registry.send(configs.list({ ...scope, limit: NAMES_SHOWN })).catch(() => undefined);
    const names = list?.body.configs.map((config) => config.name) ?? [];
    if (names.length === 0 || names.includes(name)) throw error;
    throw new CommandFailure(
      `${(error as Error).message}; found ${names.join(', ')}${list?.body.next ? ' and more' : ''}`,
    );
  }
}

/** Resolves with the body, or with `undefined` if what the request names does not exist. */
export function findBody<T>(registry: RegistryClient, request: ApiRequest<T>): Promise<T | undefined> {
  return registry.send(request).then(
    ({ body }) => body,
    (error) => (findProblem(error)?.code === 'NOT_FOUND' ? undefined : Promise.reject(error)),
  );
}

/** Reads all pages of the list. */
export async function listConfigs(
  registry: RegistryClient,
  options: Partial<LaneScope> & { readonly all?: boolean; readonly deleted?: true | undefined },
): Promise<ConfigSummary[]> {
  const pages: (readonly ConfigSummary[])[] = [];
  let after: string | undefined;
  do {
    const { body } = await registry.send(configs.list({ ...options, after }));
    pages.push(body.configs);
    after = body.next;
  } while (after !== undefined);
  return pages.flat();
}
