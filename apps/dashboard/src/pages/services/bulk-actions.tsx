/** Drains or resumes all instances that a search has found, such as those of a version, a zone or a host. */
import type { Instance, ServiceSummary } from '@muster/contract';
import { overrideInstance } from '@muster/sdk/admin';
import { useState } from 'preact/hooks';
import { ActionDialog } from '../../ui/action.tsx';
import { Badge } from '../../ui/badge.tsx';
import { count, number } from '../../ui/format.ts';
import { namespace } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { mayChangeInstance, ReasonField } from './actions.tsx';
import { summarizeService } from './condition.ts';

type Verb = 'Drain' | 'Resume';

type BulkProps = { readonly instances: readonly Instance[]; readonly services: readonly ServiceSummary[] };

/** Neither touches an instance in maintenance, which somebody took out of service for another reason. */
const APPLIES: Readonly<Record<Verb, (instance: Instance) => boolean>> = {
  Drain: ({ override, malformed }) => !malformed && (override?.status ?? 'up') === 'up',
  Resume: ({ override }) => override?.status === 'draining',
};

export function BulkActions({ instances, services }: BulkProps) {
  // The dialog keeps the instances that it opened with, so that nothing is changed that its preview has not shown.
  const [pending, setPending] = useState<{ verb: Verb; instances: readonly Instance[] }>();
  return (
    <>
      {(['Drain', 'Resume'] as const).map((verb) => {
        const chosen = instances.filter(APPLIES[verb]);
        return (
          chosen.length > 0 &&
          chosen.some(mayChangeInstance) && (
            <button key={verb} type="button" onClick={() => setPending({ verb, instances: chosen })}>
              {verb} {count(chosen.length, 'instance')}
            </button>
          )
        );
      })}
      {pending && <BulkDialog {...pending} services={services} onClose={() => setPending(undefined)} />}
    </>
  );
}

type Preview = {
  readonly name: string;
  readonly chosen: number;
  readonly left: number;
  readonly before: number;
  /** The serving instances that are left in other clusters, which `left` and `before` do not count. */
  readonly remote: number;
};

const COLUMNS: readonly Column<Preview>[] = [
  { title: 'Service', cell: ({ name }) => name },
  { title: 'Instances', class: 'number', cell: ({ chosen }) => number(chosen) },
];

const REMAINING: Column<Preview> = {
  title: 'Left to call',
  class: 'number',
  cell: ({ left, before, remote }) => {
    if (left > 0) return `${number(left)} of ${number(before)}`;
    return remote > 0 ? (
      <Badge tone="warn">only {number(remote)} remote</Badge>
    ) : (
      <Badge tone="bad">none</Badge>
    );
  },
};

function BulkDialog(props: BulkProps & { readonly verb: Verb; readonly onClose: () => void }) {
  const { verb, instances, onClose } = props;
  // The counts must be as old as the instances, or those that are drained already would be subtracted twice.
  const [summaries] = useState(() => new Map(props.services.map((summary) => [summary.name, summary])));
  const [reason, setReason] = useState('');
  const isDrain = verb === 'Drain';
  const rows = [...Map.groupBy(instances, ({ service }) => service)]
    .map(([name, own]) => {
      const { serving: before = 0, remote } = summaries.get(name) ?? {};
      const lost = summarizeService(name, own);
      return {
        name,
        chosen: own.length,
        before,
        left: before - lost.serving,
        remote: (remote?.serving ?? 0) - (lost.remote?.serving ?? 0),
      };
    })
    .sort((a, b) => a.left - b.left || a.remote - b.remote);
  const emptied = isDrain ? rows.filter(({ left, remote }) => left <= 0 && remote <= 0) : [];
  const patch = { status: isDrain ? ('draining' as const) : null, ...(reason && { reason }) };
  return (
    <ActionDialog
      title={`${verb} ${count(instances.length, 'instance')}`}
      verb={verb}
      isDangerous={emptied.length > 0}
      request={instances.map(({ service, id }) =>
        overrideInstance({ service, id, ns: namespace.value }, patch),
      )}
      onClose={onClose}
    >
      <p>
        {isDrain
          ? 'Callers move to the instances that are left. An instance that registers later under a new id is not drained.'
          : 'The status that each instance declares applies again.'}
      </p>
      <div class="card">
        <Table
          label="Preview"
          columns={isDrain ? [...COLUMNS, REMAINING] : COLUMNS}
          rows={rows}
          getKey={({ name }) => name}
          pageSize={6}
        />
      </div>
      {emptied.length > 0 && (
        <Notice tone="warn">
          No instance of {emptied.length === 1 ? emptied[0]?.name : count(emptied.length, 'service')} would be
          left to call.
        </Notice>
      )}
      <ReasonField value={reason} onText={setReason} />
    </ActionDialog>
  );
}
