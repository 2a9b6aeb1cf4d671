/** The cluster's alarms, each with what mends it, as in docs/operating/alarms.md. */
import type { ClusterStatus } from '@muster/contract';
import { href } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';
import { listErrors, type MemberRow } from './rows.ts';

type AlarmsProps = {
  readonly alarms: ClusterStatus['alarms'];
  readonly rows: readonly MemberRow[];
  readonly revision: number;
};

export function Alarms({ alarms, rows, revision }: AlarmsProps) {
  // A member whose own disk fails reports NOSPACE too, but no command mends that.
  const failing = rows.filter((row) => listErrors(row).length > 0);
  const raised = alarms.filter(
    ({ memberId, alarm }) => alarm !== 'NOSPACE' || !failing.some(({ id }) => id === memberId),
  );
  const link = (id: string) => {
    const row = rows.find((candidate) => candidate.id === id);
    return row ? <a href={href(['members', id])}>{row.name}</a> : id;
  };
  return (
    <>
      {[...Map.groupBy(raised, ({ alarm }) => alarm)].map(([alarm, those]) => (
        <Notice key={alarm} tone="bad">
          <strong>
            Alarm {alarm} on {those.map(({ memberId }, index) => [index > 0 && ', ', link(memberId)])}.
          </strong>{' '}
          {alarm === 'NOSPACE' && <NoSpace revision={revision} />}
          {alarm === 'CORRUPT' && <Corrupt />}
        </Notice>
      ))}
      {failing.map((row) => (
        <Notice key={row.id} tone="bad">
          <strong>
            {link(row.id)} reports: {listErrors(row).join('; ')}.
          </strong>{' '}
          Check its disk and its log. A full disk needs no restart: the member recovers once there is room.
        </Notice>
      ))}
    </>
  );
}

function NoSpace({ revision }: { readonly revision: number }) {
  return (
    <>
      The data has reached the quota. All members refuse puts and new leases, so no instance can register.
      <ol class="remedy">
        <li>
          Delete what is not needed, and drop the history:{' '}
          <code>musterd ctl compaction {revision} --physical</code>
        </li>
        <li>
          Shrink the files: <code>musterd ctl defrag --cluster</code>
        </li>
        <li>
          Allow writes again: <code>musterd ctl alarm disarm</code>
        </li>
        <li>
          Keep it from recurring with a larger <code>--quota-backend-bytes</code>, or keep less history than{' '}
          <code>--auto-compaction-retention</code> does now.
        </li>
      </ol>
    </>
  );
}

function Corrupt() {
  return (
    <>
      Members hold different data. Writes are refused and no lease expires, so dead instances stay listed.
      <ol class="remedy">
        <li>
          Confirm which member differs from the majority:{' '}
          <code>musterd ctl endpoint hashkv --cluster --rev=REVISION</code>
        </li>
        <li>Save a backup from a member of the majority, and keep every data directory.</li>
        <li>Check the faulty member's disk, and replace the member, starting from an empty directory.</li>
        <li>
          Allow writes again: <code>musterd ctl alarm disarm</code>
        </li>
      </ol>
    </>
  );
}
