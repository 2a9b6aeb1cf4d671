/**
 * Deletes a layer while the store is full. The alarm NOSPACE refuses every put, so no version can record the deletion and no reader
 * can be asked. The layer's keys are deleted instead, as if it had never existed.
 */
import { waitAtMost } from '@muster/base';
import { type ConfigRollout, ifModRevision, KvError, NO_SPACE_REMEDY } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { endProgress } from '../progress/plan.ts';
import type { ReaderList } from '../readers/facts.ts';
import type { Readers } from '../readers/readers.ts';
import { hasLeft } from '../readers/status.ts';
import type { CommandHost, DeleteOptions } from '../store/drafting/commands.ts';
import { describeLayer, isDefaultLayer, type LayerId, toLayerKey } from '../store/layer-id.ts';
import { pack, toPlainKey, type Unit } from '../store/own-store.ts';
import type { StoreParts } from '../store/parts.ts';
import {
  type LayerHead,
  type LayerVersion,
  MARKER_KEY,
  remove,
  toHistorySpan,
  toLiveKey,
} from '../store/records.ts';
import { decodeHistory, removeVersion } from '../store/settle.ts';
import { describeErasure } from './describe.ts';

/** The answer waits this long for the server's own table to lose the layer. */
const ARRIVAL_MS = 5000;

export class Erasure {
  readonly #parts: StoreParts;
  readonly #readers: Pick<Readers, 'gather'>;
  readonly #identify: CommandHost['identify'];

  constructor(parts: StoreParts, readers: Pick<Readers, 'gather'>, identify: CommandHost['identify']) {
    this.#parts = parts;
    this.#readers = readers;
    this.#identify = identify;
  }

  /** Rejects with NO_SPACE if the layer has to stay. With `purge` its earlier versions go even then. It checks no permissions. */
  async erase(id: LayerId, { purge, note }: DeleteOptions, call: EtcdCallOptions): Promise<ConfigRollout> {
    const { store, table } = this.#parts;
    await table.sync();
    const readerList = await this.#readers.gather({ layers: [id], revision: table.records.markerRevision });
    const obstacle = this.#findObstacle(id, readerList);
    if (obstacle && !purge) throw refuse(id, obstacle, 'Delete it with purge to free its earlier versions');

    const fields = { user: await this.#identify(call), layer: toLayerKey(id), reason: note };
    store.session.context.log.info(fields, "an operator erases a configuration's history in a full store");
    if (!obstacle) await this.#endOpenChange(id);
    await table.sync();
    const { markerRevision } = table.records;
    const [head, current] = [table.getHead(id), table.getCurrent(id)];
    if (head) await this.#send(await this.#planEarlierVersions(head), markerRevision);
    if (obstacle) throw refuse(id, obstacle, 'Its earlier versions are gone now');

    if (head && current) await this.#removeLayer(head, current, markerRevision);
    return describeErasure({ ...id, version: head?.last ?? 0 }, store.clock.wallMs());
  }

  #findObstacle(id: LayerId, { readers, unknown, isReconnecting }: ReaderList): string | undefined {
    const { table } = this.#parts;
    const current = table.getCurrent(id);
    if (!current) return undefined;

    if (current.version !== table.getHead(id)?.current?.version)
      return 'its last change is not fully written';
    // Without its head, the next text of this name would be public.
    if (current.secret) return 'it is a secret';
    // To them it would look like a wiped store, so they would keep their value and take no other.
    if (readers.some((reader) => !hasLeft(reader))) return 'running programs read it';
    return unknown.length > 0 || isReconnecting ? 'not all of its readers are known yet' : undefined;
  }

  /** It could otherwise bring the layer back once there is room. */
  async #endOpenChange(id: LayerId): Promise<void> {
    const { store, table, writer } = this.#parts;
    const reason = `${describeLayer(id)} was deleted`;
    const open = table.findOpen(id);
    if (!open) return;

    const ended = endProgress(open.progress, 'rolled-back', reason, store.clock.wallMs());
    if (!(await writer.advance(open, ended))) throw createConflict();
  }

  /** The version that was promoted last stays, also if it is a deletion. */
  async #planEarlierVersions(head: LayerHead): Promise<Unit[]> {
    const { store, table } = this.#parts;
    const kept = [head.current?.version, table.getPromoted(head)?.version];
    const { kvs } = await store.range(toHistorySpan(head));
    const earlier = decodeHistory(kvs).filter(({ version }) => !kept.includes(version));
    return earlier.map((version) => ({ ops: removeVersion(version, head) }));
  }

  async #removeLayer(head: LayerHead, current: LayerVersion, markerRevision: number): Promise<void> {
    const { store, table } = this.#parts;
    const copy = isDefaultLayer(head) ? [remove({ key: toPlainKey(head.name) })] : [];
    const ops = [
      remove({ key: toLiveKey('heads', toLayerKey(head)) }),
      ...removeVersion(current, head),
      ...copy,
    ];

    // A deletion cannot put the marker, so `table.sync` would not wait for it.
    const arrived = Promise.withResolvers<void>();
    const unsubscribe = table.subscribe([toLayerKey(head)], () => table.getHead(head) ?? arrived.resolve());
    try {
      await this.#send([{ ops }], markerRevision);
      await waitAtMost(store.clock, ARRIVAL_MS, arrived.promise);
    } finally {
      unsubscribe();
    }
  }

  /** The marker moves if the store has got room meanwhile, and somebody has used it. */
  async #send(units: readonly Unit[], markerRevision: number): Promise<void> {
    const compare = [ifModRevision(MARKER_KEY, markerRevision)];
    for (const { ops } of pack(units)) {
      const { succeeded } = await this.#parts.store.txn({ ops, compare });
      if (!succeeded) throw createConflict();
    }
  }
}

function refuse(id: LayerId, obstacle: string, remark: string): KvError {
  const detail = `${describeLayer(id)} stays, because ${obstacle} and ${NO_SPACE_REMEDY}. ${remark}`;
  return new KvError('NO_SPACE', { detail });
}

const createConflict = () =>
  new KvError('CONFLICT', { detail: 'configurations have changed meanwhile: try again' });
