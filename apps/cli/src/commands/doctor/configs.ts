/** Finds readers that lack their configuration, and services whose roles keep them from getting it. */

import { utf8Text } from '@muster/base';
import {
  CONFIG_PREFIX,
  CONFIG_SECRETS_PREFIX,
  type ConfigReader,
  type ConfigSummary,
  configKey,
  DEFAULT_NAMESPACE,
  KvError,
  type LayerId,
  parseServiceRole,
  splitServiceName,
  toLaneNamespace,
} from '@muster/contract';
import type { Permission } from '@muster/kv';
import { configs } from '@muster/sdk/admin';
import { servicesPrefix } from '@muster/services';
import type { EtcdClient } from '../../client/connect.ts';
import { prefixRange } from '../../client/key-range.ts';
import type { RegistryClient } from '../../client/registry.ts';
import { describeReader, toScopeFlags } from '../../print/config-words.ts';
import { errorText } from '../../process/failure.ts';
import { readState } from '../access/apply.ts';
import { listConfigs } from '../config/layer.ts';
import { checkNewerValues } from './newer-values.ts';
import { checkPlainKeys } from './plain-keys.ts';
import { checkSecretsKeys } from './secrets-keys.ts';
import { ask, type DoctorCheck, findClient, type Remark, type Survey } from './survey.ts';

/** Each kind of finding names at most this many configurations or services. */
const FINDINGS_MAX = 20;

/** For each state of a reader: what is wrong, and the remedy for a layer, which is given as a name with its flags. */
const TROUBLES = {
  refused: {
    problem: 'refuse it',
    remedy: (layer: string) =>
      `Publish a value that they accept, or run: musterd ctl config rollback ${layer}`,
  },
  behind: {
    problem: 'have not confirmed its value',
    remedy: (layer: string) =>
      `Read their logs, and restart those that hang. To list them: musterd ctl config status ${layer}`,
  },
  silent: {
    problem: 'do not answer',
    remedy: (layer: string) =>
      `Let them reach the registry again, or stop them. To list them: musterd ctl config status ${layer}`,
  },
} as const;
const STATES = Object.keys(TROUBLES) as (keyof typeof TROUBLES)[];

export const checkConfigs: DoctorCheck = async (survey) => {
  const client = findClient(survey);
  if (!client) return [{ reason: 'No member answers.' }];

  // The list would silently leave out what may not be read.
  const range = { ...prefixRange(CONFIG_PREFIX), keysOnly: true, limit: 1 };
  const probe = await ask(survey.call, client, (api, options) => api.range(range, options));
  if (probe instanceof KvError)
    return [{ reason: `The configurations cannot be read: ${errorText(probe)}.` }];

  try {
    const registry = await survey.call.connectRegistry();
    const summaries = await listConfigs(registry, { all: true });
    return [
      ...(await checkNewerValues(registry, summaries)),
      ...(await checkReaders(registry, summaries)),
      ...(await checkSecretsKeys(registry)),
      ...(await checkRoles(survey, client, summaries)),
      ...(await checkPlainKeys(survey, client, summaries)),
    ];
  } catch (error) {
    return [{ reason: `The configurations cannot be read: ${errorText(error)}.` }];
  }
};

/** While a change is under way, its own command reports on the readers. */
async function checkReaders(
  registry: RegistryClient,
  summaries: readonly ConfigSummary[],
): Promise<Remark[]> {
  const troubled = summaries
    .filter(({ rollout }) => rollout?.state !== 'offered' && rollout?.state !== 'trial')
    .filter(({ readers }) => STATES.some((state) => readers[state] > 0));

  const remarks = await Promise.all(
    troubled.slice(0, FINDINGS_MAX).map((summary) => describeReaders(registry, summary)),
  );
  const more = troubled.length - FINDINGS_MAX;
  const rest = {
    problem: `${more} further configurations have such readers.`,
    remedy: 'musterd ctl config list --all',
  };
  return [...remarks.flat(), ...(more > 0 ? [rest] : [])];
}

async function describeReaders(registry: RegistryClient, summary: ConfigSummary): Promise<Remark[]> {
  const { name } = summary;
  const { counts, readers } = (await registry.send(configs.readers({ name, ns: DEFAULT_NAMESPACE }))).body;

  return STATES.filter((state) => counts[state] > 0).map((state) => {
    const example = readers.find((reader) => reader.state === state);
    const detail = example
      ? `, such as ${describeReader(example)}${example.reason ? `: ${example.reason}` : ''}`
      : '';
    return {
      problem: `${counts[state]} of the ${counts.total} readers of ${name} ${TROUBLES[state].problem}${detail}.`,
      remedy: TROUBLES[state].remedy(name + toScopeFlags(findTopLayer(summary, example))),
    };
  });
}

/** Returns the topmost layer that a reader gets. */
function findTopLayer({ name, layers }: ConfigSummary, reader: ConfigReader | undefined): LayerId {
  const own = layers.filter(({ ns }) => ns === reader?.ns);
  const top = own.find(({ lane }) => lane === reader?.lane) ?? own.find(({ lane }) => lane === undefined);
  return top ?? { name, ns: DEFAULT_NAMESPACE };
}

async function checkRoles(
  { call }: Survey,
  client: EtcdClient,
  summaries: readonly ConfigSummary[],
): Promise<Remark[]> {
  const guarded = summaries.filter(
    ({ secret, layers }) => secret || layers.some(({ ns, lane }) => lane || ns !== DEFAULT_NAMESPACE),
  );
  if (guarded.length === 0) return [];

  const state = await readState(client, call.signal).catch(() => undefined);
  if (!state)
    return [{ reason: 'Only an administrator can check that the roles cover all layers and secrets.' }];

  const remarks = [...state.roles].flatMap(([role, permissions]) => {
    const service = parseServiceRole(role);
    const lacking = service === undefined ? [] : listUnreadable(service, permissions, guarded);
    if (lacking.length === 0) return [];

    return {
      problem: `The role of ${service} predates layers and secrets, so that service cannot read ${lacking.join(', ')}.`,
      remedy: 'Apply the access file again: musterd ctl access apply FILE',
    };
  });
  return remarks.slice(0, FINDINGS_MAX);
}

/** Returns the configurations that a service's line names, if its role has only the keys of their default layers and needs more. */
function listUnreadable(
  service: string,
  permissions: readonly Permission[],
  summaries: readonly ConfigSummary[],
): string[] {
  const types = new Map(permissions.map(({ key, type }) => [utf8Text(key), type]));
  const isRecent = [...types.keys()].some(
    (key) => key.startsWith(CONFIG_SECRETS_PREFIX) || key.startsWith(`${CONFIG_PREFIX}@`),
  );
  if (isRecent) return [];

  const own = splitServiceName(service);
  const isNeeded = ({ ns, lane }: LayerId) => {
    const namespace = toLaneNamespace(ns, lane);
    return namespace !== DEFAULT_NAMESPACE && ns === own.ns && types.has(servicesPrefix(namespace, own.name));
  };
  return summaries
    .filter(
      ({ name, secret, layers }) =>
        types.get(configKey(name)) === 'read' && (secret || layers.some(isNeeded)),
    )
    .map(({ name }) => name);
}
