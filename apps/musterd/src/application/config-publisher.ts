/** Applies the `config/` folder beside `muster.yaml` to the project's own registry, at the start of `up` and at each save. */
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join, parse, relative } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { orElse, printableLines, waitAtMost } from '@muster/base';
import { readConfigFolder } from '@muster/cli/config-folder';
import { listUnreached, requireSuccess } from '@muster/cli/config-outcome';
import { nameOwner } from '@muster/cli/config-owner';
import {
  type ConfigDrift,
  type ConfigFile,
  type ConfigLayer,
  type ConfigRollout,
  DEFAULT_NAMESPACE,
  describeDrift,
  getFormatOfFile,
} from '@muster/contract';
import type { Client, MusterError } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { awaitChange, isOutage, toPoll } from '@muster/sdk/config-change';
import { foregroundClock, nodeClock } from '@muster/sdk/node-clock';
import type { Say, ServiceSpec } from '@muster/supervisor';
import { readFileConfigs } from '../definition/file.ts';
import type { ApplicationSource } from '../definition/service.ts';
import type { Application } from './application.ts';
import { isSelected, type WatchedConfigs } from './config-selection.ts';

/** The folder is read again and again, which also works behind links, on mounted volumes, and before it exists. */
const POLL_MS = 200;
/** A large folder is read less often, so that reading takes a small part of the time. */
const PAUSE_PER_READING = 20;
/** The services start after this long, even if other readers still hold the first change up. */
const START_MS = 15_000;
/** Somebody who has saved a file waits for the result, and makes too few calls for a longer trial, or for metrics, to help. */
const TRIAL = { every: '3s', minCalls: 0 };
const FILES_SHOWN = 3;

type File = ConfigFile & { readonly file: string };

export class ConfigPublisher {
  readonly #source: ApplicationSource;
  readonly #folder: string;
  /** The names at the top of `muster.yaml`, if it has that section. */
  readonly #listed: readonly string[] | undefined;
  readonly #application: Application;
  readonly #specs: readonly ServiceSpec[];
  readonly #say: Say;
  /** The text of each file when the folder was last sent. It is absent until then. */
  #sent: ReadonlyMap<string, string | undefined> | undefined;
  /** What has been said about the layers that differ from the folder. */
  #toldDrift: ReadonlySet<string> = new Set();
  #lastProblem: string | undefined;

  /** Throws a `CommandFailure` for a mistake in `muster.yaml`. */
  constructor(source: ApplicationSource, specs: readonly ServiceSpec[], application: Application, say: Say) {
    this.#source = source;
    this.#folder = relative('', join(dirname(source.file), 'config')) || '.';
    this.#listed = readFileConfigs(source);
    this.#application = application;
    this.#specs = specs;
    this.#say = (text) => say(`musterd: ${printableLines(text)}`);
  }

  /** Call it when the registry serves. It resolves when the services can start, and nothing in the folder makes it reject. */
  async start(): Promise<void> {
    const isNamed = ({ env }: Pick<ApplicationSource, 'env'>) => Boolean(env.MUSTER_ENDPOINTS);
    if (isNamed(this.#source) || this.#specs.every(isNamed)) return this.#tellOfSharedRegistry();

    this.#tellOfOtherFiles();
    const files = await this.#read();
    const first = files && (await this.#apply(files, false));
    if (first) await waitAtMost(foregroundClock, START_MS, this.#report(first));
    void this.#watch();
  }

  /** A file counts as saved when two readings agree, because an editor may empty it before it writes. */
  async #watch(): Promise<void> {
    let before: readonly File[] | undefined;
    while (!this.#application.supervisor.isShuttingDown) {
      const startedAtMs = performance.now();
      const files = await this.#read();
      const readingMs = performance.now() - startedAtMs;

      const isSteady = files && JSON.stringify(files) === JSON.stringify(before);
      const rollout = isSteady && (await this.#apply(files, true));
      if (rollout) void this.#report(rollout);

      before = files;
      await pause(Math.max(POLL_MS, PAUSE_PER_READING * readingMs), undefined, { ref: false });
    }
  }

  /** A restart may have given a service other `configs`. */
  #select(): WatchedConfigs {
    const specs = [...this.#specs, ...this.#application.supervisor.replicas.map(({ spec }) => spec)];
    const names = specs.flatMap((spec) => spec.configs.flatMap(({ source }) => source));
    return {
      names: [...new Set([...(this.#listed ?? []), ...names])],
      namespaces: [DEFAULT_NAMESPACE, ...specs.map(findNamespace)],
    };
  }

  /** Resolves with `undefined` if there is no folder to apply, or it has a problem. An `up` in a lane writes the layers of that lane. */
  async #read(): Promise<File[] | undefined> {
    const selection = this.#select();
    if (selection.names.length === 0 || !existsSync(this.#folder)) return undefined;

    const includes = (path: readonly string[], isFolder: boolean) => isSelected(selection, path, isFolder);
    const lane = this.#source.env.MUSTER_LANE;
    const isInLane = (ns: string) => lane && this.#specs.some((spec) => findNamespace(spec) === ns);
    try {
      const { files } = await readConfigFolder(this.#folder, DEFAULT_NAMESPACE, includes);
      return files.map((file) => (isInLane(file.ns) ? { ...file, lane: lane as string } : file));
    } catch (error) {
      this.#tellProblem((error as Error).message);
      return undefined;
    }
  }

  /** Starts a change if a file differs from what was last sent, or has gone. A file that was refused is thus sent again. */
  async #apply(files: readonly File[], isSave: boolean): Promise<ConfigRollout | undefined> {
    const changed = files.filter((file) => this.#sent?.get(file.file) !== getContent(file));
    if (changed.length === 0 && files.length === this.#sent?.size) {
      this.#lastProblem = undefined;
      return undefined;
    }

    let rollout: ConfigRollout | undefined;
    try {
      rollout = await this.#send(files, isSave ? changed : []);
      this.#lastProblem = undefined;
    } catch (error) {
      this.#tellProblem(`${this.#folder}/ was not applied: ${describeError(error as MusterError)}`);
      if (isOutage(error)) return undefined;
    }

    this.#sent = new Map(files.map((file) => [file.file, getContent(file)]));
    return rollout;
  }

  /** A layer that was edited by hand outlasts a start of `up`, and gives way to a save of its file. */
  async #send(files: readonly File[], saved: readonly File[]): Promise<ConfigRollout> {
    let answer = await this.#request(files);

    const edited = saved.filter((file) => answer.drift?.some((layer) => isSameLayer(layer, file)));
    if (edited.length > 0) {
      this.#say(
        `${listFiles(edited)} replaces an edit by hand, which \`musterd ctl config history\` still has`,
      );
      answer = await this.#request(files.map((file) => ({ ...file, overwrite: edited.includes(file) })));
    }

    const { drift = [], ...rollout } = answer;
    this.#tellOfDrift(drift, files);
    return rollout;
  }

  /** The files that are not selected have not been read, so their layers must stay. */
  async #request(files: readonly File[]): Promise<ConfigRollout> {
    const { names, namespaces } = this.#select();
    const scope = { owner: nameOwner(this.#folder), names: [...names], namespaces: [...new Set(namespaces)] };
    const lane = this.#source.env.MUSTER_LANE || undefined;

    const request = configs.apply(
      { files: [...files], ...scope },
      { by: 'musterd up', lane, ...TRIAL, wait: 0 },
    );
    return (await send(await this.#connect(), request)).body;
  }

  #tellOfDrift(drift: readonly ConfigDrift[], files: readonly File[]): void {
    const describe = (layer: ConfigDrift): string => {
      const own = files.find((file) => isSameLayer(layer, file));
      if (!own) return describeDrift(layer);

      const cause = layer.cause === 'edited' ? 'its value was edited by hand' : describeDrift(layer);
      return `${own.file} waits for its next change, because ${cause}`;
    };

    const texts = new Set(drift.map(describe));
    for (const text of texts) if (!this.#toldDrift.has(text)) this.#say(text);
    this.#toldDrift = texts;
  }

  /** Follows a change to its end, and prints that. */
  async #report(first: ConfigRollout): Promise<void> {
    const versions = first.layers.map(({ name, version, deleted }) =>
      deleted ? `${name} deleted` : `${name} v${version}`,
    );
    const subject = abridgeList(versions);
    if (!first.done) this.#say(`${this.#folder}/ is being applied: ${subject}`);

    try {
      const muster = await this.#connect();
      const poll = toPoll((request, options) => send(muster, request, options));
      const last = await awaitChange(first, { poll, clock: nodeClock });
      if (last.state === 'unchanged' || last.state === 'replaced') return;

      requireSuccess(last);
      for (const warning of listUnreached(last)) this.#say(warning);
      this.#say(`${this.#folder}/ is applied: ${subject}`);
    } catch (error) {
      if (!this.#application.supervisor.isShuttingDown)
        this.#say(`${this.#folder}/: ${(error as Error).message}`);
    }
  }

  async #connect(): Promise<Client> {
    const { registry } = await this.#application.agents.find();
    return registry.muster;
  }

  /** A problem that lasts is told once. */
  #tellProblem(text: string): void {
    if (text !== this.#lastProblem) this.#say(text);
    this.#lastProblem = text;
  }

  async #tellOfSharedRegistry(): Promise<void> {
    if (!(await this.#read())?.length) return;
    const remedy = `\`musterd ctl config apply ${this.#folder}\` does that`;
    this.#say(`${this.#folder}/ is not applied, because the registry is not this project's own: ${remedy}`);
  }

  #tellOfOtherFiles(): void {
    const selection = this.#select();
    const others = orElse(() => readdirSync(this.#folder), [])
      .filter((name) => !name.startsWith('.') && getFormatOfFile(name) !== 'text')
      .filter((name) => !isSelected(selection, [parse(name).name], false));
    if (this.#listed || others.length === 0) return;

    const rule = `only the files of ${this.#folder}/ that \`configs\` names in ${this.#source.file} are applied`;
    this.#say(`${rule}, and not ${abridgeList(others)}`);
  }
}

const getContent = ({ text, textBase64 }: File) => text ?? textBase64;

function describeError({ message, problem }: MusterError): string {
  return String(problem?.detail ?? message);
}

function findNamespace({ variables }: ServiceSpec): string {
  return variables.MUSTER_NAMESPACE || DEFAULT_NAMESPACE;
}

const isSameLayer = (layer: ConfigLayer, file: File): boolean =>
  layer.name === file.name && layer.ns === file.ns && layer.lane === file.lane;

const listFiles = (files: readonly File[]): string => abridgeList(files.map(({ file }) => file));

function abridgeList(items: readonly string[]): string {
  const more = items.length - FILES_SHOWN;
  return `${items.slice(0, FILES_SHOWN).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
