import type { EtcdApi } from '@muster/kv';
import type { RangePart } from '../protobuf/kv-responses.ts';
import { payloadBytes } from '../sizes.ts';

/** A message is closed once its keys and values are this long, so that clients with gRPC's default limit take it. */
const PART_BYTES = 512 * 1024;

/** The answer to a range in parts that, put together, are the answer; only the last says more than keys and values. */
export async function* rangeInParts(
  api: Pick<EtcdApi, 'range'>,
  ...call: Parameters<EtcdApi['range']>
): AsyncGenerator<RangePart> {
  const { kvs, ...rest } = await api.range(...call);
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
