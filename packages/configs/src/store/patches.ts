/** Changes some fields of a layer's text, and keeps the rest, also what others write at the same time. */
import { sleep } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { ConfigTextError, hideNames } from '../values/syntax/mistake.ts';
import { type Edit, parseFiles } from './edits.ts';
import { noSuchLayer } from './history.ts';
import { describeLayer, type LayerId, toLayerId } from './layer-id.ts';
import type { StoreParts } from './parts.ts';
import type { ChangeRecord } from './records.ts';

/** A patch waits this long for other changes of its layer, which is less than the SDK's timeout. */
const QUEUE_MS = 100_000;
const POLL_MS = 50;

/** Is thrown to leave the writer while another change has the layer. */
class LayerIsBusy extends Error {}

type QueueOptions = {
  /** Tells whether the patch has to wait for the end of this open change of its layer. */
  readonly yieldsTo: (open: ChangeRecord) => boolean;
  readonly signal: AbortSignal | undefined;
};

/**
 * Calls `write` until the layer is free at the moment of the write, which `requireFree` checks. A patch that replaced an open change would
 * undo it, and one that built on it would share its fate. Rejects with CONFLICT if the layer stays busy.
 */
export async function writeQueued<T>(
  { table, store: { clock } }: StoreParts,
  id: LayerId,
  { yieldsTo, signal }: QueueOptions,
  write: (requireFree: () => void) => Promise<T>,
): Promise<T> {
  const endMs = clock.nowMs() + QUEUE_MS;
  const isBusy = (): boolean => {
    const open = table.findOpen(id);
    return open !== undefined && yieldsTo(open);
  };
  const requireFree = (): void => {
    if (isBusy()) throw new LayerIsBusy();
  };

  while (clock.nowMs() < endMs && !signal?.aborted) {
    try {
      return await write(requireFree);
    } catch (error) {
      if (!(error instanceof LayerIsBusy)) throw error;
    }
    while (isBusy() && clock.nowMs() < endMs && !signal?.aborted) await sleep(clock, POLL_MS, signal);
  }

  const detail = `${describeLayer(id)} has another change under way: patch it when that has ended, or with now, which ends a trial`;
  throw new KvError('CONFLICT', { detail });
}

/**
 * Returns the function that patches the layer's promoted text, once for each such text. A new layer gets the format of the one beneath it.
 * The function rejects with NOT_FOUND if the name has no layer.
 */
export function createPatcher(
  { table, texts, worker }: StoreParts,
  id: LayerId,
  patch: string,
  call: EtcdCallOptions,
): () => Promise<Edit[]> {
  let latest: { readonly textId: string | undefined; readonly edits: Edit[] } | undefined;

  return async () => {
    const current = table.getCurrent(id);
    const model = table.select({ ...id, names: [id.name] }).at(-1) ?? table.listVersions(id.name)[0];
    if (!model?.format) throw noSuchLayer(id);
    if (latest && latest.textId === model.textId) return latest.edits;

    const { format, textId } = model;
    const source = current ? (await texts.load(current)).source : '';
    const text = await worker
      .run(call, 'patch', format, source, patch)
      .catch((error) => explainMistake(model.secret ? hideNames(error) : error));
    latest = {
      textId,
      edits: await parseFiles([{ ...toLayerId(id), format, text }], { table, worker }, call),
    };
    return latest.edits;
  };
}

function explainMistake(error: unknown): never {
  if (!(error instanceof ConfigTextError)) throw error;
  throw new KvError('BAD_REQUEST', {
    detail: error.message,
    extra: { mistakes: [{ cause: error.message }] },
  });
}
