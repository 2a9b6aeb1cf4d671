/** Shows changes of instances. */
import type { HistoryStep, Instance, InstanceChange } from '@muster/contract';
import { label } from '../../api/raw-names.ts';
import { Badge } from '../../ui/badge.tsx';
import { getStateTone } from '../../ui/describe-event.ts';
import { count, number } from '../../ui/format.ts';
import { href } from '../../ui/location.ts';
import { Table } from '../../ui/table.tsx';
import { formatAddress, getCondition } from '../services/condition.ts';
import { fieldChanges } from './fields.ts';

type Counts = Pick<HistoryStep, 'added' | 'removed' | 'changed'>;

const FIELDS_MAX = 8;
const TONES = { added: 'good', removed: 'warn', changed: 'neutral' } as const;
const KINDS = ['added', 'removed', 'changed'] as const;

export const sumCounts = ({ added, removed, changed }: Counts): number => added + removed + changed;

const classifyChange = ({ before, after }: InstanceChange) =>
  before && after ? 'changed' : after ? 'added' : 'removed';

export function CountBadges({ counts }: { readonly counts: Counts }) {
  return (
    <span class="badges">
      {KINDS.filter((kind) => counts[kind] > 0).map((kind) => (
        <Badge key={kind} tone={TONES[kind]}>
          {number(counts[kind])} {kind}
        </Badge>
      ))}
    </span>
  );
}

type TableProps = {
  readonly label: string;
  readonly of: Counts & { readonly changes: readonly InstanceChange[] };
};

export function ChangeTable({ label, of }: TableProps) {
  const unlisted = sumCounts(of) - of.changes.length;
  return (
    <div class="changes">
      <Table
        label={label}
        rows={of.changes}
        getKey={(one) => `${one.service}/${one.id} ${classifyChange(one)}`}
        pageSize={10}
        columns={[
          {
            title: 'Instance',
            cell: ({ service, id }) => (
              <>
                <a href={href(['services', service])}>{service}</a> /{' '}
                <a href={href(['services', service, id])}>{id}</a>
              </>
            ),
          },
          {
            title: 'Change',
            cell: (one) => <Badge tone={TONES[classifyChange(one)]}>{classifyChange(one)}</Badge>,
          },
          { title: 'Details', cell: (one) => <Details change={one} /> },
        ]}
      />
      {unlisted > 0 && <p class="unlisted muted">{number(unlisted)} more are counted, but not listed.</p>}
    </div>
  );
}

function Details({ change: { before, after } }: { readonly change: InstanceChange }) {
  if (!before || !after) {
    const one = (before ?? after) as Instance;
    const state = `${before ? 'was ' : ''}${getCondition(one).word}`;
    return (
      <span class="muted">
        {[state, formatAddress(one), one.version, one.zone]
          .filter(Boolean)
          .map((text) => shown(text ?? ''))
          .join(' · ')}
      </span>
    );
  }
  const fields = fieldChanges(before, after);
  if (fields.length === 0) return <span class="muted">written again, with the same fields</span>;
  return (
    <ul class="field-changes">
      {fields.slice(0, FIELDS_MAX).map(({ name, before: from, after: to }) => (
        <li key={name}>
          <span class="muted">{shown(name)}</span>{' '}
          {from === undefined ? 'none' : <del data-tone={getTone(name, from)}>{shown(from)}</del>} →{' '}
          {to === undefined ? 'none' : <ins data-tone={getTone(name, to)}>{shown(to)}</ins>}
        </li>
      ))}
      {fields.length > FIELDS_MAX && (
        <li class="muted">and {count(fields.length - FIELDS_MAX, 'other field')}</li>
      )}
    </ul>
  );
}

/** A value's colour says what it means, and not whether it is the old or the new one. */
const getTone = (field: string, value: string) =>
  /^(override\.|verdict\.)?(status|health)$/.test(field) ? getStateTone(value) : 'neutral';

const shown = (text: string): string => label(text) || '""';
