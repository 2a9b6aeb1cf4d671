import { permitted } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import { serviceSpan } from '@muster/registry';
import type { V1Context } from './context.ts';

/** With more names than this, it is cheaper to ask about the whole namespace first. */
const FEW_NAMES = 8;
/** Each name costs a read. Further ones count as not readable. */
const NAMES_MAX = 256;

/** Returns those of `names` that the client may read. Call it only after the store has accepted another read with `call`. */
export async function readableServices(
  { api }: V1Context,
  ns: string,
  names: readonly string[],
  call: CallOptions,
): Promise<ReadonlySet<string>> {
  const all = new Set(names);
  // A store that has served a client without a token has no users.
  if (call.token === undefined) return all;
  const mayRead = async (name: string) => {
    const request = { ...serviceSpan(ns, name), serializable: true, countOnly: true, uncounted: true };
    return (await permitted(api.range(request, call))) !== undefined;
  };
  if (all.size > FEW_NAMES && (await mayRead('*'))) return all;
  const readable = new Set<string>();
  for (const name of [...all].slice(0, NAMES_MAX)) if (await mayRead(name)) readable.add(name);
  return readable;
}
