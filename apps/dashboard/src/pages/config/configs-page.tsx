import { configKey, isConfigName } from '@muster/contract';
import { useState } from 'preact/hooks';
import { maySome } from '../../api/permissions.ts';
import { label } from '../../api/raw-names.ts';
import { configHref } from '../../store/links.ts';
import { Pager, pageStart } from '../../store/pager.tsx';
import { readableRanges, useKeys } from '../../store/reads.ts';
import { Badge } from '../../ui/badge.tsx';
import { Dialog, Field } from '../../ui/dialog.tsx';
import { PageTitle } from '../../ui/layout.tsx';
import { href, route } from '../../ui/location.ts';
import { Empty, Loaded, Notice } from '../../ui/states.tsx';
import { type Column, Filter, Table } from '../../ui/table.tsx';
import { ConfigPage } from './config-page.tsx';
import { listConfigs, mayUse, type Summary } from './configs.ts';
import { When } from './when.tsx';

const NAME_RULE =
  'A name has no @ and no spaces, and slashes only between its parts, as in orders or shop/limits.';

export function ConfigsPage() {
  const name = route.value.segments.slice(1).join('/');
  if (name === '') return <ListPage />;
  if (isConfigName(name)) return <ConfigPage key={name} name={name} />;
  return (
    <>
      <PageTitle title={name} trail={[['Configurations', href(['config'])]]} />
      <Empty title="No configuration can have this name">{NAME_RULE}</Empty>
    </>
  );
}

const ifVersioned = ({ state, last }: Summary) => (state === 'versioned' ? last : undefined);

const COLUMNS: readonly Column<Summary>[] = [
  { title: 'Name', cell: ({ name }) => <a href={configHref(name)}>{label(name)}</a> },
  {
    title: 'Version',
    cell: ({ state, last }) => {
      if (state === 'deleted') return <Badge tone="bad">deleted</Badge>;
      return state === 'direct' ? <Badge tone="neutral">written directly</Badge> : last?.number;
    },
  },
  { title: 'Author', cell: (row) => label(ifVersioned(row)?.by ?? '') },
  { title: 'Changed', class: 'wide-only', cell: (row) => <When at={ifVersioned(row)?.at} /> },
  { title: 'Note', class: 'wide-only muted', cell: (row) => label(ifVersioned(row)?.note ?? '') },
];

function ListPage() {
  const typed = route.value.query.get('q') ?? '';
  const prefix = configKey(typed);
  const ranges = readableRanges(prefix);
  const start = pageStart();
  const list = useKeys(ranges, (signal) => listConfigs({ prefix, ranges, start }, signal), [start], [prefix]);
  const [isNaming, setNaming] = useState(false);
  return (
    <>
      <PageTitle title="Configurations">
        <Filter label="Name begins with" />
        {maySome('write', configKey('')) && (
          <button type="button" class="primary" onClick={() => setNaming(true)}>
            New configuration
          </button>
        )}
      </PageTitle>
      <Loaded resource={list} what="the configurations">
        {({ found: { summaries, next } }) => (
          <div class="card">
            {summaries.length > 0 ? (
              <Table label="Configurations" columns={COLUMNS} rows={summaries} getKey={({ name }) => name} />
            ) : (
              <Empty title={typed ? `No name begins with “${typed}”` : 'There are no configurations here'}>
                A configuration is JSON with a history, which programs follow with muster.config().
                <pre>{`musterd ctl config set orders '{"limit": 10}'`}</pre>
              </Empty>
            )}
            <Pager next={next} />
          </div>
        )}
      </Loaded>
      {isNaming && <NewName onClose={() => setNaming(false)} />}
    </>
  );
}

/** The value is typed on the configuration's own page, which knows the versions that the name may already have. */
function NewName({ onClose }: { readonly onClose: () => void }) {
  const [refusal, setRefusal] = useState<string>();
  const submit = (form: HTMLFormElement) => {
    const name = String(new FormData(form).get('name')).trim();
    if (!isConfigName(name)) return setRefusal(NAME_RULE);
    if (!mayUse('read', name) || !mayUse('write', name))
      return setRefusal(`That needs permission to read and write the prefix ${configKey(name)}.`);
    location.assign(href(['config', ...name.split('/')], { edit: 1 }));
  };
  return (
    <Dialog title="New configuration" onSubmit={submit} onClose={onClose}>
      <Field label="Name" name="name" autocomplete="off" autocapitalize="none" spellcheck={false} required />
      {refusal && <Notice tone="bad">{refusal}</Notice>}
      <footer>
        <button type="submit" class="primary">
          Continue
        </button>
        <button type="button" onClick={onClose}>
          Cancel
        </button>
      </footer>
    </Dialog>
  );
}
