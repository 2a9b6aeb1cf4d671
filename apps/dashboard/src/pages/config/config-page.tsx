import {
  type Config,
  type CopiedVersion as ConfigVersion,
  configKey,
  configVersionsPrefix,
  findRollback,
  whyNotJson,
} from '@muster/contract';
import { useMemo, useState } from 'preact/hooks';
import { keyRange } from '../../api/key-ranges.ts';
import { may } from '../../api/permissions.ts';
import { label } from '../../api/raw-names.ts';
import { keyHref } from '../../store/links.ts';
import { useKeys } from '../../store/reads.ts';
import { Badge } from '../../ui/badge.tsx';
import { Card, Facts, PageTitle } from '../../ui/layout.tsx';
import { href, route, setQuery } from '../../ui/location.ts';
import { EmptyCard, Loaded, Notice } from '../../ui/states.tsx';
import { jsonMistake } from '../../values/json-text.ts';
import { ValueCard } from '../../values/value.tsx';
import { type Version, Versions } from '../../values/versions.tsx';
import { EditConfig, RollBack } from './config-dialogs.tsx';
import { loadConfig, mayUse } from './configs.ts';
import { When } from './when.tsx';

const PAGE_VERSIONS = 15;

export function ConfigPage({ name }: { readonly name: string }) {
  const hasVersions = mayUse('read', name);
  // Every write of a version also writes the value's key.
  const read = useKeys([keyRange(configKey(name))], (signal) => loadConfig(name, signal), [
    name,
    hasVersions,
  ]);
  const [restored, setRestored] = useState<ConfigVersion>();
  const now = read.data;
  const mayWrite = hasVersions && mayUse('write', name);
  const target = useMemo(() => now && findRollback(now.found).target, [now?.found]);
  return (
    <>
      <PageTitle title={label(name)} trail={[['Configurations', href(['config'])]]}>
        {now && mayWrite && (
          <button type="button" class="primary" onClick={() => setQuery({ edit: 1 })}>
            {now.found.text === undefined ? 'Create' : 'Edit'}
          </button>
        )}
        {target && mayWrite && (
          <button type="button" onClick={() => setRestored(target)}>
            Roll back
          </button>
        )}
      </PageTitle>
      <Loaded resource={read} what="this configuration">
        {({ found }) => (
          <div class="columns">
            <div class="stack">
              <Current config={found} />
              {!hasVersions && (
                <Notice tone="neutral">
                  You may not read the versions, which have the prefix {configVersionsPrefix(name)}.
                </Notice>
              )}
              {found.versions.length > 0 && (
                <History config={found} onRestore={mayWrite ? setRestored : undefined} />
              )}
            </div>
            <Details config={found} />
          </div>
        )}
      </Loaded>
      {now && mayWrite && route.value.query.has('edit') && (
        <EditConfig now={now} onClose={() => setQuery({ edit: undefined })} />
      )}
      {now && restored && <RollBack now={now} version={restored} onClose={() => setRestored(undefined)} />}
    </>
  );
}

function Current({ config: { name, text, versions } }: { readonly config: Config }) {
  const mistake = useMemo(() => (text === undefined ? undefined : jsonMistake(text)), [text]);
  if (text === undefined)
    return (
      <EmptyCard
        title={versions.length > 0 ? 'This configuration was deleted' : 'This configuration does not exist'}
      />
    );
  return (
    <>
      {mistake && (
        <Notice tone="bad">
          <strong>The value is not JSON, so programs ignore it.</strong> {mistake}.
        </Notice>
      )}
      <ValueCard name={`${name}.json`} value={text} />
    </>
  );
}

function Details({ config: { name, text, versions } }: { readonly config: Config }) {
  const key = configKey(name);
  const current = text === undefined ? undefined : versions.at(-1);
  return (
    <Card title="Details">
      <Facts
        facts={[
          ['Version', current?.number],
          ['Author', current && label(current.by ?? 'unknown')],
          ['Changed', current?.at && <When at={current.at} />],
          ['Note', current?.note && label(current.note)],
          ['Key', may('read', { key }) && <a href={keyHref(key)}>{label(key)}</a>],
        ]}
      />
    </Card>
  );
}

function History(props: {
  readonly config: Config;
  readonly onRestore: ((version: ConfigVersion) => void) | undefined;
}) {
  const { versions, text } = props.config;
  const { query } = route.value;
  const wanted = Number(query.get('version'));
  const newestFirst = versions.toReversed();
  const at = Number(query.get('from')) || Infinity;
  // A link to a version shows it, on whichever page it is.
  const index = newestFirst.findIndex(({ number }) => (wanted ? number === wanted : number <= at));
  const first = Math.max(0, index - (index % PAGE_VERSIONS));
  const toVersion = (version: ConfigVersion, i: number): Version => ({
    id: version.number,
    title: `Version ${version.number}`,
    about: (
      <>
        {first + i === 0 && text !== undefined && <Badge tone="good">current</Badge>}{' '}
        {version.by === undefined ? (
          <span class="muted">written directly</span>
        ) : (
          <span>{label(version.by)}</span>
        )}{' '}
        {version.note && <span class="muted">{label(version.note)}</span>} <When at={version.at} />
      </>
    ),
    value: version.text,
    before: newestFirst[first + i + 1]?.text,
    action: props.onRestore && version.text !== text && whyNotJson(version.text) === undefined && (
      <button type="button" onClick={() => props.onRestore?.(version)}>
        Restore
      </button>
    ),
  });
  const shown = newestFirst.slice(first, first + PAGE_VERSIONS);
  const turn = (text: string, to: number) => (
    <button
      type="button"
      disabled={!newestFirst[to]}
      onClick={() => setQuery({ version: undefined, from: to > 0 ? newestFirst[to]?.number : undefined })}
    >
      {text}
    </button>
  );
  return (
    <Card title="Versions">
      <Versions versions={shown.map(toVersion)} current={text} param="version" />
      {versions.length > PAGE_VERSIONS && (
        <div class="pager">
          <span class="muted">
            {first + 1} to {first + shown.length} of {versions.length}
          </span>
          {turn('Newer', first - PAGE_VERSIONS)}
          {turn('Older', first + PAGE_VERSIONS)}
        </div>
      )}
    </Card>
  );
}
