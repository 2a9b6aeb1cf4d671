/** Compares a service's versions, and shows how its rules and its rollout divide the calls among them. */

import type { Instance, Rollout } from '@muster/contract';
import {
  describeRoutes,
  hasAddress,
  isCatchAll,
  isServing,
  preferLocal,
  splitCatchAll,
} from '@muster/services';
import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { may } from '../../api/permissions.ts';
import type { Resource } from '../../api/resource.ts';
import { Badge } from '../../ui/badge.tsx';
import { duration, milliseconds, number, percent, rounded } from '../../ui/format.ts';
import { Card, Facts } from '../../ui/layout.tsx';
import { namespace } from '../../ui/location.ts';
import { Loaded } from '../../ui/states.tsx';
import { Table } from '../../ui/table.tsx';
import { useTraffic } from './data.ts';
import type { RulesWithRollout } from './routing.ts';
import { computeVersionShares, isRolledBack, weighInstances } from './shares.ts';
import { showErrors } from './traffic.tsx';
import { ChangeDialog, type VersionChange } from './version-dialogs.tsx';

const TONES = { running: 'warn', promoted: 'good', 'rolled-back': 'bad' } as const;

type VersionsProps = { readonly service: string; readonly instances: readonly Instance[] };

function mayChangeRules(service: string): boolean {
  const key = `/muster/~rules/${namespace.value}/${service}`;
  return may('read', { key }) && may('write', { key });
}

/** With one version and no rules, it only offers a rollout. Remote instances count only while they get calls. */
export function Versions({
  routing: resource,
  ...props
}: VersionsProps & { readonly routing: Resource<RulesWithRollout> }) {
  const instances = useMemo(() => {
    const called = weighInstances(resource.data ?? { routes: [] }, props.instances);
    return props.instances.filter((instance) => !instance.cluster || called.has(instance));
  }, [resource.data, props.instances]);
  const versions = [...new Set(instances.map(({ version = '' }) => version))];
  const mayStart = resource.data && mayChangeRules(props.service) && instances.some(hasAddress);
  if (isUndivided(versions, resource.data) && !mayStart) return null;
  versions.sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  return (
    <Loaded resource={resource} what="the traffic rules">
      {(routing) => <VersionsCard {...props} {...routing} instances={instances} versions={versions} />}
    </Loaded>
  );
}

const isUndivided = (versions: readonly string[], routing: RulesWithRollout | undefined): boolean =>
  versions.length < 2 && !routing?.routes.length && !routing?.affinity;

type CardProps = VersionsProps & RulesWithRollout & { readonly versions: readonly string[] };

/** Unless the operator or the rules name the canary, it is the last target of a split, or else the highest version. */
function chooseVersion(
  { routes, canary }: RulesWithRollout,
  versions: readonly string[],
  chosen?: string,
): string {
  const candidates = [chosen, canary, routes.find(isCatchAll)?.to.slice(1).at(-1)?.version, versions.at(-1)];
  return candidates.find((name) => name && versions.includes(name)) ?? '';
}

/** Proposes the version of a new rollout, if one is waiting for calls. That is never one which was rolled back. */
function proposeVersion(
  routing: RulesWithRollout,
  versions: readonly string[],
  shares: ReadonlyMap<string, number>,
  chosen?: string,
): string {
  const eligible = versions.filter((name) => !isRolledBack(routing, name));
  const version =
    [chosen, routing.canary, eligible.at(-1)].find((name) => name && eligible.includes(name)) ?? '';
  const hasAllCalls = shares.size === 1 && shares.has(version);
  return hasAllCalls ? '' : version;
}

function VersionsCard(props: CardProps) {
  const { service, instances, routes, affinity, canary, rollout } = props;
  // The slider and a rollout divide the calls that stay in this cluster.
  const local = useMemo(() => preferLocal(instances), [instances]);
  const versions = props.versions.filter((name) => local.some(({ version = '' }) => version === name));
  const [chosen, choose] = useState<string>();
  const [draft, setDraft] = useState<{ readonly version: string; readonly share: number }>();
  const [change, setChange] = useState<VersionChange>();
  const shares = useMemo(() => computeVersionShares({ routes, canary }, local), [routes, canary, local]);
  const running = rollout?.state === 'running' ? rollout : undefined;
  const version = running?.version ?? chooseVersion(props, versions, chosen);
  const present = running?.share ?? Math.round(100 * (shares.get(version) ?? 0));
  const share = draft?.version === version ? draft.share : present;
  const mayChange = mayChangeRules(service);
  const open = (action: VersionChange['action']) => {
    const named = action === 'Start' ? proposeVersion(props, versions, shares, chosen) : version;
    setChange({ action, version: named, share, seen: props });
  };
  const offer = (action: VersionChange['action'], label: string = action) => (
    <button type="button" onClick={() => open(action)}>
      {label}
    </button>
  );
  const hasShares = splitCatchAll(routes).local.some((target) => target.version);
  const buttons = mayChange && (
    <>
      {running ? offer('Promote') : offer('Start', 'Start a rollout')}
      {(running || (rollout?.state === 'promoted' && versions.length > 1)) && offer('Roll back')}
      {!running && hasShares && offer('Clear the shares')}
    </>
  );
  const close = () => {
    setChange(undefined);
    setDraft(undefined);
  };
  return (
    <Card title="Versions" aside={buttons}>
      {mayChange && (running || versions.length > 1) && (
        <div class="body controls share">
          {local === instances ? 'Intended share' : 'Intended local share'} of
          <VersionChoice
            names={running ? [version] : versions.filter(Boolean)}
            isFixed={Boolean(running)}
            value={version}
            onChange={choose}
          />
          <input
            type="range"
            aria-label={`Share of ${version}`}
            value={share}
            onInput={(event) => setDraft({ version, share: event.currentTarget.valueAsNumber })}
          />
          <strong>{share} %</strong>
          <button
            type="button"
            class={share === present ? undefined : 'primary'}
            disabled={share === present}
            onClick={() => open('Set the share')}
          >
            Apply
          </button>
        </div>
      )}
      {(routes.length > 0 || affinity) && <RoutingFacts {...props} />}
      <Comparison {...props} version={version} />
      {change && <ChangeDialog service={service} instances={local} change={change} onClose={close} />}
    </Card>
  );
}

type ChoiceProps = {
  readonly names: readonly string[];
  readonly isFixed: boolean;
  readonly value: string;
  readonly onChange: (version: string) => void;
};

function VersionChoice({ names, isFixed, value, onChange }: ChoiceProps) {
  return (
    <select
      aria-label="Version to shift"
      disabled={isFixed}
      value={value}
      onChange={(event) => onChange(event.currentTarget.value)}
    >
      {names.map((name) => (
        <option key={name}>{name}</option>
      ))}
    </select>
  );
}

function RoutingFacts({ routes, affinity, rollout }: RulesWithRollout) {
  const words = routes.map((route, at) => (
    <div key={at}>{describeRoutes([route]).replace(' -> ', ' → ')}</div>
  ));
  if (affinity) words.push(<div key="affinity">{describeRoutes([], affinity)}</div>);
  return <Facts facts={[...(rollout ? listRolloutFacts(rollout) : []), ['Rules', words]]} />;
}

function listRolloutFacts({ version, state, share, steps, every, reason, changedAt }: Rollout) {
  const age = duration(Date.now() - Date.parse(changedAt));
  const isRunning = state === 'running';
  const status = (
    <>
      {version} <Badge tone={TONES[state]}>{state.replace('-', ' ')}</Badge>{' '}
      <span class="muted">{isRunning ? `at ${share} % for ${age}` : `${age} ago`}</span>
    </>
  );
  return [
    ['Rollout', status],
    ['Steps', isRunning && `${[...steps, 100].join(' → ')} %, each for at least ${duration(1000 * every)}`],
    ['Reason', reason],
  ] as const;
}

type ComparisonProps = CardProps & { readonly version: string };

function Comparison(props: ComparisonProps) {
  if (!isUndivided(props.versions, props)) return <ComparisonTable {...props} />;
  return (
    <p class="body muted">Start a rollout before the next version, so that it gets its calls in steps.</p>
  );
}

/** `version` is the last column, after the others by their shares. A version that has lost its instances stays while it has recent calls. */
function ComparisonTable({ service, instances, versions, version, routes, canary }: ComparisonProps) {
  const traffic = useTraffic(namespace.value, 'version', service).data?.rows ?? [];
  const total = traffic.reduce((sum, { calls }) => sum + calls, 0);
  const shares = useMemo(
    () => computeVersionShares({ routes, canary }, instances),
    [routes, canary, instances],
  );
  const getShare = (name: string) => shares.get(name) ?? 0;
  const called = traffic.flatMap((row) => (row.calls > 0 && row.version) || []);
  const others = [...new Set([...versions, ...called])]
    .filter((name) => name !== version)
    .sort((a, b) => getShare(b) - getShare(a));
  const sides = [...others, version].map((name) => {
    const own = instances.filter(({ version = '' }) => version === name);
    const row = traffic.find((counts) => counts.version === name && counts.calls > 0);
    const cells: Record<string, ComponentChildren> = {
      Instances: `${number(own.filter(isServing).length)} of ${number(own.length)}`,
      'Intended share': percent(getShare(name)),
      'Share of calls': total > 0 && percent((row?.calls ?? 0) / total),
      'Calls/s': row && rounded(row.perSecond),
      Errors: row && showErrors(row),
      p50: row?.p50Ms != null && milliseconds(row.p50Ms),
      p99: row?.p99Ms != null && milliseconds(row.p99Ms),
    };
    const cell = (measure: string) => cells[measure] || <span class="muted">–</span>;
    return { title: name || 'no version', class: 'side name', cell, cells };
  });
  const columns = [{ title: 'Version', cell: (measure: string) => measure }, ...sides];
  return (
    <Table label="Versions" columns={columns} rows={Object.keys(sides[0]?.cells ?? {})} getKey={String} />
  );
}
