import { isConfigName, parseLockKey } from '@muster/contract';
import { instanceOfKey } from '@muster/services';
import { useState } from 'preact/hooks';
import { keyRange } from '../../api/key-ranges.ts';
import { may, maySome } from '../../api/permissions.ts';
import { type KeyEntry, label, visible } from '../../api/raw-names.ts';
import { lockHref, prefixHref } from '../../store/links.ts';
import { readKey, useKeys } from '../../store/reads.ts';
import { TimeLeft } from '../../store/time-left.tsx';
import { number } from '../../ui/format.ts';
import { Card, Facts, PageTitle } from '../../ui/layout.tsx';
import { configHref, href } from '../../ui/location.ts';
import { EmptyCard, Loaded } from '../../ui/states.tsx';
import { ValueCard } from '../../values/value.tsx';
import { HistoryCard } from './history-card.tsx';
import { DeleteKey, EditKey } from './key-dialogs.tsx';
import { findOwnArea, OwnKeysNotice } from './own-keys.tsx';
import { buildTrail } from './trail.ts';

type Open = { readonly dialog: 'edit'; readonly from: KeyEntry | undefined } | { readonly dialog: 'delete' };

export function KeyPage({ name }: { readonly name: string }) {
  const read = useKeys([keyRange(name)], (signal) => readKey(name, signal), [name]);
  const [open, setOpen] = useState<Open>();
  const now = read.data;
  const mayWrite = may('write', { key: name }) && !findOwnArea(name);
  const edit = (from: KeyEntry | undefined) => setOpen({ dialog: 'edit', from });
  const close = () => setOpen(undefined);
  return (
    <>
      <PageTitle title={label(name)} trail={buildTrail(`${name}/`)}>
        {now && mayWrite && (
          <button type="button" class="primary" onClick={() => edit(now.found)}>
            {now.found ? 'Edit' : 'Create'}
          </button>
        )}
        {now?.found && mayWrite && (
          <button type="button" onClick={() => setOpen({ dialog: 'delete' })}>
            Delete
          </button>
        )}
      </PageTitle>
      <OwnKeysNotice name={name} />
      <Loaded resource={read} what="this key">
        {({ found, epoch }) => (
          <div class={found ? 'columns' : undefined}>
            <div class="stack">
              {found ? (
                <ValueCard name={name} value={found.value} />
              ) : (
                <EmptyCard title="This key does not exist">
                  {maySome('read', name) && <a href={prefixHref(name)}>Show the keys that begin with it.</a>}
                </EmptyCard>
              )}
              <HistoryCard
                name={name}
                epoch={epoch}
                current={found}
                onRestore={mayWrite ? edit : undefined}
              />
            </div>
            {found && <Details entry={found} />}
          </div>
        )}
      </Loaded>
      {now && open?.dialog === 'edit' && <EditKey name={name} now={now} from={open.from} onClose={close} />}
      {now && open?.dialog === 'delete' && <DeleteKey name={name} now={now} onClose={close} />}
    </>
  );
}

function Details({ entry }: { readonly entry: KeyEntry }) {
  const { key, leaseId } = entry;
  const config = /^config\/([^@]+)(@\d+)?$/.exec(key.isWellFormed() ? key : '')?.[1];
  const lock = parseLockKey(entry)?.name;
  const instance = instanceOfKey(key);
  return (
    <Card title="Details">
      <Facts
        facts={[
          ['Whole key', label(key) !== visible(key) && <span class="mono">{visible(key)}</span>],
          ['Version', number(entry.version)],
          ['Changed at', `revision ${entry.modRevision}`],
          ['Created at', `revision ${entry.createRevision}`],
          ['Lease', leaseId ? <span class="mono">{leaseId}</span> : 'none'],
          ['Time left', leaseId && <TimeLeft leaseId={leaseId} />],
          [
            'Configuration',
            isConfigName(config) && <a href={configHref({ name: config })}>{label(config)}</a>,
          ],
          ['Lock', lock !== undefined && <a href={lockHref(lock)}>{label(lock)}</a>],
          [
            'Instance',
            instance && (
              <a href={href(['services', instance.service, instance.id], { ns: instance.namespace })}>
                {instance.id}
              </a>
            ),
          ],
        ]}
      />
    </Card>
  );
}
