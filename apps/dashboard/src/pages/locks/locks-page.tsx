import { useMemo, useState } from 'preact/hooks';
import { status } from '../../api/connection.ts';
import { type GuardedRequest, outdated } from '../../api/guard.ts';
import { INFINITY, prefixRange, toBound, within } from '../../api/key-ranges.ts';
import { may } from '../../api/permissions.ts';
import { type KeyEntry, label, rawOfParams, rawParam } from '../../api/raw-names.ts';
import { useLive } from '../../api/resource.ts';
import { Pager, pageStart } from '../../store/pager.tsx';
import { readableRanges, readKey } from '../../store/reads.ts';
import { ActionDialog } from '../../ui/action.tsx';
import { count } from '../../ui/format.ts';
import { Card, PageTitle } from '../../ui/layout.tsx';
import { href, namespace, route } from '../../ui/location.ts';
import { Empty, Loaded, Notice } from '../../ui/states.tsx';
import { Filter } from '../../ui/table.tsx';
import { followLocks } from './follow.ts';
import { LocksTable, OtherKeys } from './locks-table.tsx';
import { groupLocks } from './queues.ts';
import type { SearchResult } from './search.ts';

/** The instances are most of the keys with a lease, and none is a lock. */
const REGISTRY = prefixRange('/muster/');

function buildRanges(prefix: string, start = '') {
  const readable = within(readableRanges(prefix), { start: toBound(start), end: INFINITY });
  if (prefix.startsWith('/muster/')) return readable;
  return [
    ...within(readable, { start: '', end: REGISTRY.start }),
    ...within(readable, { start: REGISTRY.end, end: INFINITY }),
  ];
}

/** A holder that has let go of the lock may still have other keys on its lease. */
function buildRevocation({ key, leaseId, createRevision }: KeyEntry): GuardedRequest {
  const guard = async () => {
    const now = await readKey(key);
    if (now?.createRevision === createRevision && now.leaseId === leaseId) return {};
    throw outdated('Its holder has released it meanwhile');
  };
  return { method: 'DELETE', path: `/v1/leases/${leaseId}`, guard };
}

/** `#/locks?q=…` searches a prefix, and `#/locks?name=…` shows one lock with all its waiters. */
export function LocksPage() {
  const { query } = route.value;
  const name = rawOfParams(query, 'name');
  const prefix = name === undefined ? (rawOfParams(query, 'q') ?? '') : `${name}/`;
  const ranges = buildRanges(prefix, pageStart());
  const live = useLive<SearchResult>(
    (report, signal) => followLocks({ prefix, ranges }, report, signal),
    [name],
    [JSON.stringify([prefix, ranges]), namespace.value],
  );
  // A watch waits for the connection without failing.
  const isAway = live.data && status.value.state === 'backoff';
  const resource = isAway ? { ...live, error: new Error('The connection was lost.') } : live;
  const [revoked, setRevoked] = useState<KeyEntry>();
  return (
    <>
      <PageTitle
        title={name === undefined ? 'Locks' : label(name)}
        trail={name === undefined ? [] : [['Locks', href(['locks'])]]}
        note={!may('read', { prefix }) && 'Among the keys that you may read'}
      >
        {name === undefined && <Filter label="Prefix" />}
      </PageTitle>
      <Loaded resource={resource} what="the locks">
        {(found) => <Results found={found} name={name} onRevoke={setRevoked} />}
      </Loaded>
      {revoked && (
        <ActionDialog
          title={`Revoke the lease of ${label(revoked.key)}`}
          verb="Revoke"
          isDangerous
          request={buildRevocation(revoked)}
          onClose={() => setRevoked(undefined)}
        >
          <p>
            This takes the lock from a holder that hangs, and deletes every other key with the same lease. The
            next waiter gets the lock at once. If the holder still runs, both may work at the same time until
            it notices.
          </p>
        </ActionDialog>
      )}
    </>
  );
}

type ResultsProps = {
  readonly found: SearchResult;
  readonly name: string | undefined;
  readonly onRevoke: (entry: KeyEntry) => void;
};

function Results({ found, name, onRevoke }: ResultsProps) {
  const all = useMemo(() => groupLocks(found.entries), [found]);
  const locks = all.locks.filter((lock) => name === undefined || lock.name === name);
  const searchIn = (folder: string) => <a href={href(['locks'], rawParam('q', folder))}>{label(folder)}</a>;
  return (
    <>
      <div class="card">
        {locks.length > 0 ? (
          <LocksTable locks={locks} showsAll={name !== undefined} onRevoke={onRevoke} />
        ) : (
          <Empty title={name === undefined ? 'No lock is held here' : 'Nobody holds this lock'}>
            A lock exists while it is held, with muster.lock(), with a client of etcd, or like this:
            <pre>musterd ctl lock nightly-report</pre>
            {name === undefined && 'If your locks have other keys than NAME/LEASE, type their prefix above.'}
          </Empty>
        )}
        <Pager next={found.next} more="The search stopped before the last key." />
      </div>
      {all.others.length > 0 && (
        <Card
          title="Other keys with a lease"
          aside={<span class="muted">{count(all.others.length, 'key')}, oldest first</span>}
        >
          <OtherKeys entries={all.others} onRevoke={onRevoke} />
        </Card>
      )}
      {found.skipped.length > 0 && (
        <Notice tone="neutral">
          These prefixes have so many other keys that only a part was searched. Choose one to search further:{' '}
          {found.skipped.map((folder, i) => [i > 0 && ', ', searchIn(folder)])}
        </Notice>
      )}
    </>
  );
}
