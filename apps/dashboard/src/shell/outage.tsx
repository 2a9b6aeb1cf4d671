/** What every view says while its server is gone, or has no majority. */
import { cluster, isLeaderless, otherMembers, viewAt } from '../api/failover.ts';
import { describeTrouble } from '../pages/members/rows.ts';
import { Notice } from '../ui/states.tsx';

const UNKNOWN_CAUSE = ['bad', 'No leader.', 'This server does not reach a majority of the members.'] as const;

/** Only the server's own copy of the store can be read then. */
export function NoLeader() {
  if (!isLeaderless.value) return null;

  const [, heading, explanation] =
    (cluster.value && describeTrouble(cluster.value.members, false)) ?? UNKNOWN_CAUSE;
  return (
    <Notice tone="bad">
      <strong>{heading}</strong> {explanation} This may be out of date: it is what this server last knew, and
      nothing can be changed.
    </Notice>
  );
}

/** Members refuse a page that was opened under a name that none of them advertises, so it has to be loaded again. */
export function OtherMembers() {
  if (otherMembers.value.length === 0) return null;

  return (
    <Notice tone="warn">
      <strong>The server of this page does not answer.</strong> If you can reach the members directly, open
      this view at one of them:{' '}
      <span class="badges">
        {otherMembers.value.map((url) => (
          <a key={url} class="button" href={viewAt(url)}>
            {new URL(url).host}
          </a>
        ))}
      </span>
    </Notice>
  );
}
