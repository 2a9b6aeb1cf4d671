/** What the administrator's commands and those on a host share: addresses, and files that are never half written. */
import { X509Certificate } from 'node:crypto';
import { closeSync, fchownSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { isIP, isIPv6 } from 'node:net';
import { withBrackets, withoutBrackets } from '@muster/base';
import { CommandFailure } from '@muster/cli/command-line';

export type Owner = { readonly uid: number; readonly gid: number };

/** The ids of members that `musterd cluster replace` has removed, one a line, in `admin/` and in each host's folder. */
export const REMOVED_IDS = 'removed-members';

/** The file of `--token-secret-file`, in `admin/` and in each host's folder. */
export const TOKEN_SECRET = 'token-secret';

/** The file of `--secrets-key-file`. In `admin/` it has every key that the cluster has had, and in a host's folder those in use. */
export const SECRETS_KEY = 'secrets-key';

/** What `musterd cert revoke` cannot do. */
export const UNKNOWN_KEYS =
  'Keys that were issued from a copy of the folder admin are unknown here. Only `musterd cert rotate` ends them.';

const DNS_NAME = /^(?=.{1,253}$)([a-z\d]([a-z\d-]{0,61}[a-z\d])?\.)*(?!\d+$)[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/;

/** Parses addresses and DNS names, separated by commas, and returns them in their canonical form. Throws `CommandFailure`. */
export function parseHosts(text: string): string[] {
  const hosts = text.split(',').map((given) => {
    const host = withoutBrackets(given.trim().toLowerCase());
    const isHost = isIP(host) ? !/^(0\.0\.0\.0|[0:]+)$|%/.test(host) : DNS_NAME.test(host);
    if (isHost) return isIPv6(host) ? readHost(formatUrl(host, 2379)) : host;
    throw new CommandFailure(
      `"${given}": expected a host's IP address or DNS name, without a scheme or a port`,
      2,
    );
  });
  const twice = hosts.find((host, i) => hosts.indexOf(host) < i);
  if (twice) throw new CommandFailure(`${twice} is named twice: each member needs a host of its own`, 2);
  return hosts;
}

export const formatUrl = (host: string, port: number): string => `https://${withBrackets(host)}:${port}`;

export const readHost = (url: string): string => withoutBrackets(new URL(url).hostname);

/** Returns the value of `--initial-cluster`. Each member is named after its host. */
export const formatCluster = (hosts: readonly string[]): string =>
  hosts.map((host) => `${host}=${formatUrl(host, 2380)}`).join(',');

/** Returns the certificates of a PEM bundle. While an authority is replaced, its bundle has the former one and then the new one. */
export const parseBundle = (pem = ''): X509Certificate[] =>
  (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(
    (block) => new X509Certificate(block),
  );

/** An authority is named `CLUSTER ca` or `CLUSTER peer-ca`. Each that replaces it adds its generation, from 2 on. */
export function parseAuthorityName(subject: string): { cluster: string; generation: number } {
  const [, cluster = subject, generation = 1] = /^CN=(\S+) (?:peer-)?ca(?: (\d+))?$/.exec(subject) ?? [];
  return { cluster, generation: Number(generation) };
}

/** Returns the text of an environment file with these variables set, and all else unchanged. */
export function setVariables(text: string, values: Readonly<Record<string, string>>): string {
  return Object.entries(values).reduce((result, [name, value]) => {
    const line = new RegExp(`^[ \\t]*${name}=.*$`, 'gm');
    const wanted = `${name}=${value}`;
    return line.test(result) ? result.replace(line, () => wanted) : `${result.trimEnd()}\n${wanted}\n`;
  }, text);
}

/** Creates or replaces a file in one step, because running programs read it. */
export function replaceFile(path: string, content: string, mode = 0o600, owner?: Owner): void {
  const part = `${path}.part`;
  rmSync(part, { force: true });
  const file = openSync(part, 'wx', mode);
  try {
    if (owner) fchownSync(file, owner.uid, owner.gid);
    writeFileSync(file, content);
    fsyncSync(file);
    renameSync(part, path);
  } finally {
    closeSync(file);
    rmSync(part, { force: true });
  }
}
