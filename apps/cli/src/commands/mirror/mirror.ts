import { printable, rawBytes, toSpan } from '@muster/base';
import { CONFIG_HEADS_PREFIX, GrpcCode, KvError } from '@muster/contract';
import type { KeyValue, RequestOp } from '@muster/kv';
import { SCAN_LIMITS, scan } from '@muster/store-access';
import type { EtcdClient } from '../../client/connect.ts';
import { prefixRange } from '../../client/key-range.ts';
import { watchMessages } from '../../client/watch-iterator.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { canceledWatchText } from '../../print/kv-views.ts';
import { badArgs, CommandFailure, errorText, onlyArg } from '../../process/failure.ts';
import { connectDestination } from './destination.ts';
import type { MIRROR_FLAGS } from './flags.ts';
import { keepLastPerKey, toOperation } from './replay.ts';
import { withRetries } from './retries.ts';
import { findLostLayer, isCopied } from './server-keys.ts';

const REPORT_MS = 30_000;
/** etcd counts the whole range for each page, so pages are larger than a server's own. */
const PAGE_LIMITS = { ...SCAN_LIMITS, sliceBytes: 4 * 1024 * 1024, sliceItemsFirst: 100, scanItems: 10_000 };

type MirrorCall = VerbCall<typeof MIRROR_FLAGS>;
type Mirror = {
  readonly source: EtcdClient;
  readonly target: EtcdClient;
  readonly signal: AbortSignal;
  readonly opsMax: number;
  rename(key: Uint8Array): Uint8Array;
  warn(text: string): void;
  count: number;
};

/** Copies what is there, then every change, until it is stopped. */
export const makeMirror: RunVerb<typeof MIRROR_FLAGS> = async (call) => {
  const { args, flags } = call;
  const destination = onlyArg(args, 'make-mirror takes one destination argument');
  if (flags['dest-prefix'] !== '' && flags['no-dest-prefix']) {
    throw badArgs('`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one');
  }
  if (flags['max-txn-ops'] < 1) throw badArgs('--max-txn-ops: expected at least 1');
  const mirror: Mirror = {
    source: withRetries(await call.connect(), 'source', call.io.err),
    target: withRetries(await connectDestination(call, destination), 'destination', call.io.err),
    signal: call.signal,
    opsMax: flags['max-txn-ops'],
    rename: renamer(flags),
    warn: call.io.err,
    count: 0,
  };
  if (!flags['skip-config-layers']) await refuseLostLayers(mirror, flags.prefix);

  const reports = setInterval(() => call.io.out(`${mirror.count}\n`), REPORT_MS);
  try {
    const from = flags.rev > 0 ? flags.rev - 1 : await copyAll(mirror, call);
    await follow(mirror, flags.prefix, from + 1);
  } catch (error) {
    if (!(error instanceof KvError) || error.code !== 'COMPACTED') throw error;
    // Starting over unasked could leave deleted keys at the destination.
    throw new CommandFailure(
      `a compaction overtook the copy (${error.message}): keep history for as long as the copy takes, for example ` +
        'with a higher --auto-compaction-retention, and run it again',
    );
  } finally {
    clearInterval(reports);
    call.io.out(`${mirror.count}\n`);
  }
};

function renamer(flags: MirrorCall['flags']): (key: Uint8Array) => Uint8Array {
  if (flags['dest-prefix'] === '' && !flags['no-dest-prefix']) return (key) => key;
  const from = rawBytes(flags.prefix).length;
  const to = rawBytes(flags['dest-prefix']);
  return (key) => Buffer.concat([to, key.subarray(from)]);
}

function listLostLayers(mirror: Mirror, kvs: readonly KeyValue[]): string[] {
  return kvs
    .flatMap((kv) => (isCopied(mirror.rename(kv.key)) ? [] : (findLostLayer(kv) ?? [])))
    .map((layer) => printable(layer));
}

/** Fails if the prefix covers configurations that would not arrive. */
async function refuseLostLayers(mirror: Mirror, prefix: string): Promise<void> {
  if (!CONFIG_HEADS_PREFIX.startsWith(prefix)) return;

  const { source, signal } = mirror;
  for await (const { kvs } of scan(
    source.api,
    { span: toSpan(CONFIG_HEADS_PREFIX) },
    PAGE_LIMITS,
    source.options(signal),
  )) {
    const [layer] = listLostLayers(mirror, kvs);
    if (layer === undefined) continue;
    throw new CommandFailure(
      `a mirror copies no configurations, such as ${layer}: restore a snapshot ` +
        'instead, or add --skip-config-layers and write them at the destination with config apply',
    );
  }
}

/** Copies all keys page by page at one revision, and returns that revision. */
async function copyAll(mirror: Mirror, { flags }: MirrorCall): Promise<number> {
  const { source, signal } = mirror;
  let revision = 0;
  const span = prefixRange(flags.prefix);

  for await (const page of scan(source.api, { span }, PAGE_LIMITS, source.options(signal))) {
    revision = page.revision;
    for (const kv of page.kvs) {
      const key = mirror.rename(kv.key);
      if (isCopied(key)) await write(mirror, [{ type: 'put', put: { key, value: kv.value } }]);
    }
  }
  return revision;
}

/** Makes the writes together. If the destination refuses one as the key of its own configuration, the others go on. */
async function write(mirror: Mirror, success: readonly RequestOp[]): Promise<void> {
  const { target, signal } = mirror;
  try {
    await target.api.txn({ compare: [], success, failure: [] }, target.options(signal));
    mirror.count += success.length;
  } catch (error) {
    if (KvError.from(error).row.grpc !== GrpcCode.ABORTED) throw error;
    if (success.length === 1) mirror.warn(`Warning: a key is not copied: ${printable(errorText(error))}\n`);
    else for (const op of success) await write(mirror, [op]);
  }
}

async function follow(mirror: Mirror, prefix: string, startRevision: number): Promise<void> {
  const { source, signal } = mirror;
  for await (const message of watchMessages(source.api, { ...prefixRange(prefix), startRevision }, signal)) {
    if (message.type === 'canceled')
      throw new CommandFailure(`watch was canceled (${canceledWatchText(message)})`);
    if (message.type !== 'events') continue;
    for (const layer of listLostLayers(
      mirror,
      message.batch.events.map(({ kv }) => kv),
    ))
      mirror.warn(`Warning: the configuration ${layer} has changed, and is not copied\n`);

    for (const committed of Map.groupBy(message.batch.events, ({ kv }) => kv.modRevision).values()) {
      const events = keepLastPerKey(committed).filter(({ kv }) => isCopied(mirror.rename(kv.key)));
      for (let i = 0; i < events.length; i += mirror.opsMax) {
        const part = events.slice(i, i + mirror.opsMax);
        await write(
          mirror,
          part.map((event) => toOperation(event, mirror.rename(event.kv.key))),
        );
      }
    }
  }
}
