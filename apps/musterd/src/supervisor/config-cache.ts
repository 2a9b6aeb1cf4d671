/** Keeps the last values that have worked, so that a program can start while the registry is away. */
import { createHash } from 'node:crypto';
import { lstatSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { orElse } from '@muster/base';
import { DEFAULT_NAMESPACE } from '@muster/contract';
import { findRegistry } from '@muster/sdk/project';
import type { ConfigSpec, EntryValue, Say, ServiceSpec } from '@muster/supervisor';
import { describeForeign, endpoints, Project } from '../client/project.ts';
import { type Access, isOwnRegistryRunning } from './agent.ts';
import { findWrittenFormat } from './config-delivery.ts';

/** Where one value is kept. */
type Slot = {
  /** The file's name, which stands for all that tells one value from another. */
  readonly name: string;
  /** The project whose own registry has the value. Its cache goes when its data goes. */
  readonly project: string | undefined;
};

const hash = (text: string) => createHash('sha256').update(text).digest('hex');

export function findSlot(access: Access, spec: ServiceSpec, entry: ConfigSpec): Slot {
  const { registry } = access.agent;
  const project = findProject(access);
  // A project's registry may move to another port.
  const members = project ? [] : endpoints(registry).toSorted();
  const namespace = registry.env.MUSTER_NAMESPACE || DEFAULT_NAMESPACE;
  const identity = [
    members,
    namespace,
    spec.fields.lane,
    spec.name,
    spec.key,
    entry.source,
    findWrittenFormat(entry),
  ];
  return { name: hash(JSON.stringify(identity)), project };
}

/** Returns the project if the registry is its own. The project's note has the address, whether or not that registry runs. */
function findProject({ agent: { registry }, hasMetOtherRegistry }: Access): string | undefined {
  if (registry.project) return registry.project;
  if (hasMetOtherRegistry && !isOwnRegistryRunning()) return undefined;

  const own = findRegistry({});
  const hasOwnAddress = endpoints(own).join() === endpoints(registry).join();
  return hasOwnAddress && !describeForeign(own) ? own.project : undefined;
}

/** Each value has a file, with a checksum in its first line and JSON in its second. */
export class ConfigCache {
  readonly #say: Say;
  /** A disk that cannot be written loses the values only when the process ends. */
  readonly #saved = new Map<string, EntryValue>();
  #hasWarned = false;

  constructor(say: Say) {
    this.#say = say;
  }

  /** A file that is damaged, or that another user could have written, counts as none. */
  read(slot: Slot): EntryValue | undefined {
    return this.#saved.get(slot.name) ?? orElse(() => readValue(locate(slot)), undefined);
  }

  save(slot: Slot, value: EntryValue): void {
    const before = this.#saved.get(slot.name);
    this.#saved.set(slot.name, value);
    if (before && identify(before) === identify(value)) return;

    try {
      if (slot.project) prepareProject(new Project(slot.project));
      if (value.text === undefined) rmSync(locate(slot), { force: true });
      else writeValue(locate(slot), value);
    } catch (error) {
      const cause = `${(error as Error).message}. CACHE_DIRECTORY names another folder`;
      if (!this.#hasWarned)
        this.#say(`a start will need the registry, because no value can be cached: ${cause}`);
      this.#hasWarned = true;
    }
  }
}

/** Each replica and each reconnection brings the same value at another revision, which is not worth a write. */
const identify = (value: EntryValue): string => JSON.stringify({ ...value, revision: undefined });

function prepareProject(project: Project): void {
  project.refuseLinks();
  project.prepare();
}

function locate({ name, project }: Slot): string {
  if (project) return join(new Project(project).directory, 'config-cache', name);

  // systemd sets the first for a unit with `CacheDirectory`, whose user may have no home.
  const { CACHE_DIRECTORY, XDG_CACHE_HOME } = process.env;
  const caches = CACHE_DIRECTORY?.split(':')[0] || XDG_CACHE_HOME || join(homedir(), '.cache');
  return join(caches, 'muster', 'config-cache', name);
}

function readValue(path: string): EntryValue | undefined {
  const { uid, mode } = lstatSync(path);
  if (uid !== process.getuid?.() || (mode & 0o022) !== 0) return undefined;

  const [checksum, json = ''] = readFileSync(path, 'utf8').split('\n');
  return checksum === hash(json) ? JSON.parse(json) : undefined;
}

/** The content reaches the disk before the name does, so a power cut leaves the old value or the new one. */
function writeValue(path: string, value: EntryValue): void {
  const json = JSON.stringify(value);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });

  const temporary = `${path}.${crypto.randomUUID()}`;
  try {
    writeFileSync(temporary, `${hash(json)}\n${json}\n`, { flag: 'wx', mode: 0o600, flush: true });
    renameSync(temporary, path);
  } finally {
    rmSync(temporary, { force: true });
  }
}
