/** A project's `.muster` folder, with the note through which programs find its registry. */

import { lstatSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { orElse, withDefaultHost } from '@muster/base';
import { CommandFailure } from '@muster/cli/command-line';
import {
  type DefaultRegistry,
  findHolder,
  findRegistry,
  holderFile,
  NOTE_FILE,
  type PortHolder,
  type ProjectNote,
  projectDirectory,
  type Running,
  runningFor,
} from '@muster/sdk/project';
import { answers } from '../process/ports.ts';

export class Project {
  /** Holds the data, the logs and the note. */
  readonly directory: string;
  readonly #project: string;
  readonly #note: string;

  constructor(directory = projectDirectory()) {
    this.#project = directory;
    this.#note = join(directory, NOTE_FILE);
    this.directory = dirname(this.#note);
  }

  /** Returns the project's registry if it is running and accepts connections. */
  async running(): Promise<Running | undefined> {
    const note = runningFor(this.#project);
    if (note === undefined) return undefined;
    const answered = await Promise.all(note.urls.map(answers));
    return answered.includes(true) ? note : undefined;
  }

  /** The port that the project had last: its programs look for the registry there. */
  get lastPort(): number | undefined {
    const [port] = listPorts(readJson<ProjectNote>(this.#note) ?? { urls: [] });
    return Number(port) || undefined;
  }

  /** The port that its proxy had last, which bookmarks name. */
  get lastProxyPort(): number | undefined {
    return Number(readJson<ProjectNote>(this.#note)?.proxyPort) || undefined;
  }

  write(note: ProjectNote): void {
    this.prepare();
    writeJson(this.#note, note);
    for (const port of listPorts(note)) this.#claim(port, note);
  }

  /** Removes this process's pid from the note. The rest stays, so that the next start reuses the ports. */
  leave(): void {
    const note = runningFor(this.#project);
    if (note?.pid === process.pid) this.write({ urls: note.urls, proxyPort: note.proxyPort });
  }

  /** Records for the user's other projects that this one holds the port. Without a `pid` it releases the port. */
  #claim(port: string, { pid, urls }: ProjectNote): void {
    const file = holderFile(port);
    if (file === undefined) return;
    const holder: PortHolder | undefined =
      pid === undefined ? undefined : { pid, directory: this.#project, urls };
    try {
      mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
      if (holder) writeJson(file, holder);
      else if (findHolder(port)?.directory === this.#project) rmSync(file);
    } catch {
      // This record is optional, and the home directory may be read-only.
    }
  }

  /** Throws `CommandFailure` if the folder is or holds a symbolic link. A cloned repository could point one at any file. */
  refuseLinks(path = this.directory): void {
    const found = lstatSync(path, { throwIfNoEntry: false });
    if (found?.isSymbolicLink())
      throw new CommandFailure(
        `${path} is a symbolic link, so Muster would write outside its folder: remove the link`,
        1,
      );
    if (found?.isDirectory()) for (const name of readdirSync(path)) this.refuseLinks(join(path, name));
  }

  /** Creates the folder, with a `.gitignore` that covers all of it. */
  prepare(): void {
    mkdirSync(this.directory, { recursive: true, mode: 0o700 });
    writeFileSync(join(this.directory, '.gitignore'), '*\n');
  }
}

export function readJson<T>(path: string): T | undefined {
  return orElse(() => JSON.parse(readFileSync(path, 'utf8')) as T, undefined);
}

/** Replaces the file in one step, because other programs read it at any time. Two `musterd` may write it at once. */
export function writeJson(path: string, value: unknown): void {
  const temporary = `${path}.${process.pid}.tmp`;
  try {
    writeFileSync(temporary, JSON.stringify(value));
    renameSync(temporary, path);
  } finally {
    rmSync(temporary, { force: true });
  }
}

function listPorts({ urls }: ProjectNote): readonly string[] {
  return urls.flatMap((url) => URL.parse(url)?.port ?? []);
}

/** Describes, for a message, who is using this client port or the peer port after it. */
export function describePortUser(port: number): string {
  // Another Muster has the next port as well.
  const holder = findHolder(port) ?? findHolder(port + 1) ?? findHolder(port - 1);
  return holder ? `Muster, for the project ${holder.directory}` : 'another program';
}

/** Returns the members' URLs, the same ones that `connect()` would use. */
export function endpoints(registry: DefaultRegistry = findRegistry(process.env)): readonly string[] {
  const named = registry
    .members()
    .split(',')
    .map((endpoint) => withDefaultHost(endpoint.trim()));
  return named
    .filter(Boolean)
    .map((endpoint) => (/^https?:\/\//.test(endpoint) ? endpoint : `http://${endpoint}`));
}

/** Returns an error message if another project has the registry's port. */
export function describeForeign(registry: DefaultRegistry, urls = endpoints(registry)): string | undefined {
  for (const url of urls) {
    const text = URL.canParse(url) && registry.refusal(new URL(url).port);
    if (text)
      return `${url} ${text}: start it with \`npx --no-install musterd\`, or name the one that is meant in MUSTER_ENDPOINTS`;
  }
  return undefined;
}
