import type { EtcdApi } from '@muster/kv';
import { ITEM_BYTES, payloadBytes, sum } from '../messages/sizes.ts';
import type { RangePart } from '../protobuf/kv-responses.ts';

/** A part ends once its keys and values reach this size, so that it fits gRPC's default message limit. */
const PART_BYTES = 512 * 1024;

/** Runs a range and yields its result in parts. All parts but the last have only keys and values. */
export async function* rangeInParts(
  api: Pick<EtcdApi, 'range'>,
  ...call: Parameters<EtcdApi['range']>
): AsyncGenerator<RangePart> {
  const { kvs, ...rest } = await api.range(...call);
  // The result stays in memory until the client has read its last part.
  call[1]?.caller?.hold?.(sum(kvs, (kv) => ITEM_BYTES + payloadBytes(kv)));
  let from = 0;
  let bytes = 0;
  for (const [i, kv] of kvs.entries()) {
    bytes += payloadBytes(kv);
    if (bytes < PART_BYTES || i === kvs.length - 1) continue;
    yield { kvs: kvs.slice(from, i + 1) };
    from = i + 1;
    bytes = 0;
  }
  yield { ...rest, kvs: kvs.slice(from) };
}
