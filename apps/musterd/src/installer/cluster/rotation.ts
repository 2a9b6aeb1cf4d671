/** Replaces both authorities in three steps. Each step first checks that every member has installed the one before. */
import { once } from 'node:events';
import { get, type RequestOptions } from 'node:https';
import { CommandFailure } from '@muster/cli/command-line';
import { issueCertificate } from '@muster/server/certificates';
import { formatUrl } from './files.ts';
import type { ClusterFolder } from './folder.ts';

const TIMEOUT_MS = 10_000;

export async function issueFromNewAuthorities(folder: ClusterFolder): Promise<void> {
  requireRotation(folder);
  const login = await issueCertificate(folder.readNewestAuthority(), 'client', 'admin', 1);
  // The members' own certificates may have expired with the former authority, and the request holds no secret.
  await checkMembers(folder, 'trust the new authority', { ...login, rejectUnauthorized: false });

  await folder.switchAuthorities();
}

export async function retireFormerAuthorities(folder: ClusterFolder): Promise<void> {
  requireRotation(folder);
  if (folder.listFormerlySigned().length > 0)
    throw new CommandFailure('nothing was changed: first run `musterd cert rotate issue`', 2);
  const authority = folder.readNewestAuthority();
  const login = await issueCertificate(authority, 'client', 'admin', 1);
  await checkMembers(folder, 'show a new certificate', { ...login, ca: authority.cert });

  folder.replaceTokenSecret();
  folder.dropFormerAuthorities();
}

function requireRotation(folder: ClusterFolder): void {
  if (!folder.isRotating)
    throw new CommandFailure(
      'nothing was changed: no authority is being replaced. `musterd cert rotate trust` begins that',
      2,
    );
}

/** Rejects with `CommandFailure` unless every member answers a client with these settings. */
async function checkMembers(folder: ClusterFolder, expected: string, tls: RequestOptions): Promise<void> {
  const findProblem = async (host: string) => {
    const request = get(`${formatUrl(host, 2379)}/version`, {
      ...tls,
      agent: false,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    try {
      const [response] = await once(request, 'response');
      response.resume();
      return [];
    } catch (error) {
      return [`  ${host}: ${(error as Error).message.trim()}`];
    }
  };

  const problems = (await Promise.all(folder.hosts.map(findProblem))).flat();
  if (problems.length === 0) return;
  throw new CommandFailure(
    `Nothing was changed, because these members are down or do not ${expected} yet:\n${problems.join('\n')}\n` +
      'Copy the folder of each to its host, run its install.sh, and repeat this command.',
  );
}
