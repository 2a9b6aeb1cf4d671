/** Waits until the cluster needs nothing but the newest key of its secrets. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { CommandFailure } from '@muster/cli/command-line';
import type { SecretsKeys } from '@muster/contract';
import { formatUrl } from './files.ts';
import type { ClusterFolder } from './folder.ts';

const TIMEOUT_MS = 20_000;
const POLL_MS = 1000;
/** A server notices a new file within the first number of polls, and the secrets are encrypted anew within the second. */
const POLLS_MAX = { key: 3, encryption: 90 };

/** Resolves with the number of secrets. Rejects with `CommandFailure` if a server lacks the newest key, or a secret still needs another. */
export async function awaitNewestKey(folder: ClusterFolder): Promise<number> {
  const { newest, ids } = folder.secretsKeys.readAll();
  for (let polls = 1; ; polls++) {
    const { inUse = newest, servers, stored } = await readStatus(folder);
    const lacking = servers.filter(({ keys }) => keys?.at(-1) !== newest);
    // What none of the folder's keys opens loses nothing by their retirement.
    const due = stored.filter(({ key }) => key !== newest && (key === undefined || ids.includes(key)));
    if (lacking.length === 0 && inUse === newest && due.length === 0)
      return stored.find(({ key }) => key === newest)?.count ?? 0;

    if (lacking.length > 0 && polls >= POLLS_MAX.key) throw refuseLacking(lacking);
    if (polls >= POLLS_MAX.encryption)
      throw new CommandFailure(
        'No key was retired, because the servers have not encrypted everything anew yet.\n' +
          'Mend what `musterd doctor` finds, and repeat this command.',
      );
    await delay(POLL_MS);
  }
}

function refuseLacking(servers: SecretsKeys['servers']): CommandFailure {
  const lines = servers.map(
    ({ server, problem = 'its file is an earlier one' }) => `  ${server}: ${problem}\n`,
  );
  return new CommandFailure(
    `No key was retired, because these servers do not show the new one:\n${lines.join('')}` +
      "Copy each member's folder to its host and run its install.sh, give each gateway the secrets-key of such a folder, and repeat this command.",
  );
}

/** Asks one member after the other. */
async function readStatus({ hosts, adminVariables }: ClusterFolder): Promise<SecretsKeys> {
  const [ca, cert, key] = ['CACERT', 'CERT', 'KEY'].map((name) =>
    readFileSync(adminVariables[`MUSTER_${name}`] as string),
  );
  const problems: string[] = [];
  for (const host of hosts) {
    const options = { ca, cert, key, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) };
    try {
      const [response] = await once(get(`${formatUrl(host, 2379)}/v1/secrets-keys`, options), 'response');
      const body = (await json(response)) as SecretsKeys & {
        readonly detail?: string;
        readonly title?: string;
      };
      if (response.statusCode === 200) return body;
      problems.push(
        `  ${host}: ${response.statusCode === 404 ? 'it runs an earlier release' : (body.detail ?? body.title)}`,
      );
    } catch (error) {
      problems.push(`  ${host}: ${(error as Error).message.trim()}`);
    }
  }
  throw new CommandFailure(
    `No key was retired, because no member tells the keys of the servers:\n${problems.join('\n')}`,
  );
}
