/** Compares the servers' keys with each other, and with those that the stored secrets need. */
import type { SecretsKeys } from '@muster/contract';
import { isRefusedWith, type RegistryClient } from '../../client/registry.ts';
import type { Remark } from './survey.ts';

const ROTATE = 'On an installed cluster, `musterd cluster rotate-secrets-key` does that.';
const SAME_FILE = `Give all members and gateways the same --secrets-key-file. ${ROTATE}`;

export async function checkSecretsKeys(registry: RegistryClient): Promise<Remark[]> {
  try {
    return listRemarks((await registry.send<SecretsKeys>({ path: '/v1/secrets-keys' })).body);
  } catch (error) {
    // A server of an earlier release has no keys, and the check of the members reports its version.
    if (isRefusedWith(error, 'NOT_FOUND')) return [];
    throw error;
  }
}

function listRemarks(status: SecretsKeys): Remark[] {
  const lacking = checkLackingKeys(status);
  return [...lacking, ...(lacking.length === 0 ? checkNewestKeys(status) : []), ...checkClearText(status)];
}

const listNames = ({ count, names }: SecretsKeys['stored'][number]): string =>
  names.join(', ') + (count > names.length ? ` and ${count - names.length} more` : '');

function checkLackingKeys({ inUse, servers, stored }: SecretsKeys): Remark[] {
  const needed = new Set([inUse ?? [], ...stored.map(({ key }) => key ?? [])].flat());
  return [...needed].flatMap((id): Remark[] => {
    const lacking = servers.filter(({ keys }) => keys && !keys.includes(id));
    if (lacking.length === 0) return [];

    const named = lacking.map(({ server, problem }) => (problem ? `${server} (${problem})` : server));
    const secrets = stored.find(({ key }) => key === id);
    const use = secrets ? `These secrets need it: ${listNames(secrets)}.` : 'It encrypts new secrets.';
    const holder = servers.find(({ keys }) => keys?.includes(id));
    const remedy = holder
      ? `Give them the --secrets-key-file of ${holder.server}. On an installed host, copy its folder there and run its install.sh.`
      : "Put the key from your copy into every server's --secrets-key-file. If it is lost, delete those secrets, and then write them again.";
    return [{ problem: `The secrets key ${id} is missing at ${named.join(', ')}. ${use}`, remedy }];
  });
}

/** A server without a key is in order as long as there is no secret. */
function checkNewestKeys({ servers, stored }: SecretsKeys): Remark[] {
  const broken = servers.filter(({ keys, problem }) => keys && problem && !problem.startsWith('it has no'));
  const unreadable = broken.map(({ server, problem }) => ({
    problem: `The secrets key of ${server} is unusable: ${problem}.`,
    remedy: 'Put the file of another server there, or your copy.',
  }));

  const holders = servers.filter(({ keys }) => keys?.length);
  const byNewest = Map.groupBy(holders, ({ keys }) => keys?.at(-1));
  const groups = Array.from(
    byNewest,
    ([id, group]) => `${id} at ${group.map(({ server }) => server).join(', ')}`,
  );
  const differing = {
    problem: `The servers' newest secrets keys differ: ${groups.join('; ')}.`,
    remedy: SAME_FILE,
  };

  const silent = stored.length > 0 ? servers.filter(({ keys }) => !keys) : [];
  const unknown = silent.map(({ server, problem }) => ({
    reason: `The secrets keys of ${server} are unknown: ${problem}.`,
  }));
  return [...unreadable, ...(groups.length > 1 ? [differing] : []), ...unknown];
}

function checkClearText({ stored }: SecretsKeys): Remark[] {
  const clear = stored.find(({ key }) => key === undefined);
  if (!clear) return [];
  const remedy = `Upgrade all members and gateways, and give them the same --secrets-key-file. ${ROTATE}`;
  return [{ problem: `These secrets are not encrypted yet: ${listNames(clear)}.`, remedy }];
}
