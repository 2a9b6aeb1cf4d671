/** Names a folder so that all its checkouts have one name, by which the registry knows the layers that it has written. */

import { existsSync, readFileSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { orElse } from '@muster/base';
import { DEFAULT_NAMESPACE } from '@muster/contract';

const ORIGIN_URL = /^\s*\[remote "origin"\][^[]*?^\s*url\s*=\s*"?([^"\r\n]+)/im;
/** Matches `https://user:token@host:8443/path` and `git@host:path`. */
const REMOTE = /^(?:[\w+]+:\/\/)?(?:[^/]*@)?([^/:]+)(?::\d+(?=\/))?[:/]\/?(.*)$/;

/**
 * Returns a name such as `github.com/acme/shop/config`, or outside of a clone `file://HOST/srv/shop/config`. `ns` is the namespace of
 * the files at the top. `config/prod` for `prod` is a part of `config`, while `config` for `prod` is an owner of its own.
 */
export function nameOwner(folder: string, ns = DEFAULT_NAMESPACE): string {
  const path = resolve(folder);
  if (ns === DEFAULT_NAMESPACE) return namePath(path);
  return basename(path) === ns ? namePath(dirname(path)) : `${namePath(path)}#${ns}`;
}

function namePath(path: string): string {
  const root = findCheckout(path);
  const origin = root && orElse(() => readOrigin(root), undefined);
  if (!root || !origin) return nameLocalPath(path);

  const localOrigin = origin.replace(/^file:\/\//, '');
  const inner = relative(root, path);
  const repository = localOrigin.replace(/\/?(\.git)?\/?$/, '');
  const [, host, project] = (!isAbsolute(localOrigin) && REMOTE.exec(repository)) || [];
  if (host === undefined) return nameLocalPath(resolve(root, repository, inner));

  return [`${host}/${project}`.toLowerCase(), ...inner.split(sep)].filter(Boolean).join('/');
}

/** The containers of unrelated projects often have the same path. */
function nameLocalPath(path: string): string {
  return `file://${hostname()}/${path.split(sep).filter(Boolean).join('/')}`;
}

function findCheckout(path: string): string | undefined {
  if (existsSync(join(path, '.git'))) return path;
  return dirname(path) === path ? undefined : findCheckout(dirname(path));
}

/** Reads git's files, because the image of a pipeline often has no git. */
function readOrigin(root: string): string | undefined {
  const read = (path: string): string => readFileSync(path, 'utf8');

  // In a worktree or a submodule, `.git` is a file that names the folder.
  const dotGit = join(root, '.git');
  const own = statSync(dotGit).isFile() ? resolve(root, read(dotGit).replace('gitdir:', '').trim()) : dotGit;
  const pointer = join(own, 'commondir');
  const common = existsSync(pointer) ? resolve(own, read(pointer).trim()) : own;

  return ORIGIN_URL.exec(read(join(common, 'config')))?.[1]?.trim();
}
