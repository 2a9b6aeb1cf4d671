/** Finds the revisions at which instances changed. A watch only goes forward, so the search starts ever further back. */
import type { Steps } from '@muster/base';
import { type HistoryStep, type InstanceChange, KvError } from '@muster/contract';
import type { StoreContext } from '@muster/etcd';
import type { Event } from '@muster/kv';
import { decodeInstance, parseInstanceKey, serviceSpan } from '../store/instances.ts';
import { type ReplayOptions, replay } from './replay.ts';

/** `service` may be `*`. */
type HistoryPoint = { readonly ns: string; readonly service: string; readonly at: number };

/** A list of changes ends at either bound. The bytes are those of the stored documents. */
export const CHANGES_MAX = { count: 100, bytes: 1024 * 1024 };
/** The steps that are listed on each side of the requested revision. */
const NEIGHBOURS_MAX = 10;
/** A neighbouring step shows its first change up to this size. */
const SAMPLE_BYTES_MAX = 16 * 1024;
/** The first search starts this many revisions back, and each further one `GROWTH` times as far. */
const FIRST_WINDOW = 256;
const GROWTH = 4;

type RawStep = Omit<HistoryStep, 'changes'> & { events: Event[]; bytes: number };

/** Returns the oldest revision that can be read. */
export async function findOldestRevision(
  context: StoreContext,
  { ns, service }: HistoryPoint,
  options: ReplayOptions,
): Promise<number> {
  const { key } = serviceSpan(ns, service);
  const first = context.api.range({ key, revision: 1, serializable: true }, options.call);
  try {
    // etcd names its compact revision only to a watch.
    await first.catch(async (thrown) => {
      const { code, extra } = KvError.from(thrown);
      if (code === 'COMPACTED' && extra?.compactRevision === undefined)
        await replay(context, { key, startRevision: 1 }, options, ignore);
      throw thrown;
    });
    return 1;
  } catch (thrown) {
    const compacted = KvError.from(thrown).extra?.compactRevision;
    if (typeof compacted === 'number') return compacted;
    throw thrown;
  }
}

function* ignore(): Steps<boolean> {
  yield;
  return false;
}

/** Lists the steps after `oldest` that lie around `at`, as `History.steps` describes them. */
export async function listStepsAround(
  context: StoreContext,
  { ns, service, at }: HistoryPoint,
  oldest: number,
  options: ReplayOptions,
): Promise<HistoryStep[]> {
  const span = { ...serviceSpan(ns, service), prevKv: true };
  let steps: RawStep[] = [];
  let searchedFrom = Number.POSITIVE_INFINITY;
  for (let window = FIRST_WINDOW; ; window *= GROWTH) {
    const startRevision = Math.max(oldest, at - window) + 1;
    const found: RawStep[] = [];
    await replay(context, { ...span, startRevision }, options, (events) =>
      collect(events, found, { ns, at, searchedFrom }),
    );
    steps = [...found, ...steps];
    searchedFrom = startRevision;
    if (startRevision === oldest + 1 || (steps[1]?.revision ?? Number.POSITIVE_INFINITY) <= at) break;
  }
  const upToAt = steps.filter(({ revision }) => revision <= at);
  const listed = steps.slice(Math.max(0, upToAt.length - NEIGHBOURS_MAX));
  return context.inSlices(options.call, describeSteps(listed, upToAt.at(-1), ns));
}

/** Adds to `found`, which keeps only the steps nearest to `at`. Returns true when later events are not needed. */
function* collect(
  events: readonly Event[],
  found: RawStep[],
  { ns, at, searchedFrom }: { readonly ns: string; readonly at: number; readonly searchedFrom: number },
): Steps<boolean> {
  for (const event of events) {
    const { key, modRevision: revision, version } = event.kv;
    if (revision >= searchedFrom) return true;
    yield;
    if (parseInstanceKey(key, ns) === undefined) continue;
    let step = found.at(-1);
    if (step?.revision !== revision) {
      if ((found.at(-NEIGHBOURS_MAX)?.revision ?? 0) > at) return true;
      if (revision <= at && found.length === NEIGHBOURS_MAX) found.shift();
      found.push((step = { revision, added: 0, removed: 0, changed: 0, events: [], bytes: 0 }));
    }
    step[event.type === 'delete' ? 'removed' : version === 1 ? 'added' : 'changed']++;
    if (step.events.length === CHANGES_MAX.count || step.bytes >= CHANGES_MAX.bytes) continue;
    step.events.push(event);
    step.bytes += countBytes(event);
  }
  return (found.at(-1)?.revision ?? 0) > at;
}

const countBytes = ({ kv, prevKv }: Event): number => kv.value.length + (prevKv?.value.length ?? 0);

function* describeSteps(
  found: readonly RawStep[],
  current: RawStep | undefined,
  ns: string,
): Steps<HistoryStep[]> {
  const steps: HistoryStep[] = [];
  for (const one of found) {
    const { events, bytes: _, ...counts } = one;
    const shown =
      one === current ? events : events.slice(0, 1).filter((event) => countBytes(event) <= SAMPLE_BYTES_MAX);
    const changes: InstanceChange[] = [];
    for (const { type, kv, prevKv } of shown) {
      const before = prevKv && decodeInstance(prevKv, ns);
      const after = type === 'put' ? decodeInstance(kv, ns) : undefined;
      const name = parseInstanceKey(kv.key, ns);
      if (name) changes.push({ ...name, ...(before && { before }), ...(after && { after }) });
      yield;
    }
    steps.push({ ...counts, changes });
  }
  return steps;
}
