/** Shows changes of instances. */
import type { HistoryStep, Instance, InstanceChange } from '@muster/contract';
import { label } from '../../api/raw-names.ts';
import { Badge } from '../../ui/badge.tsx';
import { count, number } from '../../ui/format.ts';
import { href } from '../../ui/location.ts';
import { Table } from '../../ui/table.tsx';
import { formatAddress, getCondition } from '../services/condition.ts';
import { fieldChanges } from './fields.ts';

type Counts = Pick<HistoryStep, 'added' | 'removed' | 'changed'>;

const FIELDS_MAX = 8;
const TONES = { added: 'good', removed: 'bad', changed: 'warn' } as const;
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

/** Says in a few words what a step did. */
export function describeStep(step: HistoryStep): {
  readonly tone: string;
  readonly subject: string;
  readonly text: string;
} {
  const kinds = KINDS.filter((kind) => step[kind] > 0);
  const tone = TONES[kinds.length === 1 ? (kinds[0] ?? 'changed') : 'changed'];
  const [change] = step.changes;
  if (change === undefined || sumCounts(step) > 1)
    return { tone, subject: count(sumCounts(step), 'instance'), text: kinds.join(', ') };
  const { service, id, before, after } = change;
  const [field] = before && after ? fieldChanges(before, after) : [];
  const isPlain = field && ['status', 'health', 'weight'].includes(field.name);
  const text = isPlain
    ? `${field.name} ${field.after}`
    : `${field?.name.slice(0, 40) ?? ''} ${classifyChange(change)}`;
  return { tone, subject: `${service}/${id}`, text };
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
          <span class="muted">{shown(name)}</span> {from === undefined ? 'none' : <del>{shown(from)}</del>} →{' '}
          {to === undefined ? 'none' : <ins>{shown(to)}</ins>}
        </li>
      ))}
      {fields.length > FIELDS_MAX && (
        <li class="muted">and {count(fields.length - FIELDS_MAX, 'other field')}</li>
      )}
    </ul>
  );
}

const shown = (text: string): string => label(text) || '""';
