/** Members, a gateway, a proxy, instances and clients, each of which can be replaced by one of another release. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { post } from '../../../support/etcd-json.ts';
import { makeGateway } from '../../../support/gateway.ts';
import type { Faults } from '../../../support/journal.ts';
import { makeMember } from '../../../support/muster.ts';
import { awaitOutput, NO_PROXY_VARIABLES } from '../../../support/musterd-proxy.ts';
import { freePorts } from '../../../support/ports.ts';
import { until } from '../../../support/until.ts';
import { keepCalling, VERSIONS } from './calls.ts';
import { type Release, THIS_BUILD } from './releases.ts';

type Stop = () => Promise<void>;

/** One place in the fleet. A server stops before its successor takes its port, and any other program after its successor has started. */
export class Slot {
  readonly name: string;
  readonly #start: (release: Release) => Promise<Stop>;
  readonly #stopsFirst: boolean;
  #stop: Stop | undefined;

  constructor(name: string, start: (release: Release) => Promise<Stop>, { stopsFirst = false } = {}) {
    this.name = name;
    this.#start = start;
    this.#stopsFirst = stopsFirst;
  }

  async run(release: Release): Promise<void> {
    if (this.#stopsFirst) await this.stop();
    const stop = await this.#start(release);
    await this.stop();
    this.#stop = stop;
  }

  async stop(): Promise<void> {
    const stop = this.#stop;
    this.#stop = undefined;
    await stop?.();
  }
}

const locate = (name: string) => fileURLToPath(new URL(name, import.meta.url));

export class Fleet {
  readonly members: readonly Slot[];
  readonly gateway: Slot;
  readonly proxy: Slot;
  readonly instances: readonly Slot[];
  readonly clients: readonly Slot[];
  readonly memberUrls: readonly string[];
  readonly gatewayUrl: string;
  /** The ids of the instances that run, and the names under which the running clients and the proxy report their calls. */
  readonly instanceIds = new Set<string>();
  readonly callers = new Set<string>();
  /** The number of acknowledged writes of each client that has ended. */
  readonly acknowledged = new Map<string, number>();
  readonly #faults: Faults;
  readonly #kills: (() => unknown)[] = [];
  #started = 0;

  static async create(faults: Faults): Promise<Fleet> {
    return new Fleet(await freePorts(7), faults);
  }

  private constructor([gatewayPort = 0, ...ports]: readonly number[], faults: Faults) {
    const urls = ports.map((port) => `http://127.0.0.1:${port}`);
    this.#faults = faults;
    this.memberUrls = urls.slice(0, 3);
    this.gatewayUrl = `http://127.0.0.1:${gatewayPort}`;
    const [direct, indirect] = [this.memberUrls.join(), this.gatewayUrl];
    this.members = this.#createMembers(urls.slice(3));
    this.gateway = new Slot('the gateway', (release) => this.#startGateway(release, gatewayPort), {
      stopsFirst: true,
    });
    this.proxy = new Slot('the proxy', (release) => this.#startProxy(release));
    this.instances = [
      new Slot('the stable instance', (release) => this.#startInstance(release, VERSIONS.stable, direct)),
      new Slot('the canary', (release) => this.#startInstance(release, VERSIONS.canary, direct)),
      new Slot('the instance at the gateway', (release) =>
        this.#startInstance(release, VERSIONS.stable, indirect),
      ),
    ];
    this.clients = [
      new Slot('the client of the members', (release) => this.#startClient(release, direct)),
      new Slot('the client of the gateway', (release) => this.#startClient(release, indirect)),
    ];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#kills.map((kill) => kill()));
  }

  #createMembers(peerUrls: readonly string[]): Slot[] {
    const directory = temporaryDirectory('upgrade');
    const initialCluster = peerUrls.map((url, i) => `m${i + 1}=${url}`).join();
    return peerUrls.map((peerUrl, i) => {
      const name = `m${i + 1}`;
      const dataDir = join(directory, name);
      let writer: Release | undefined;
      const start = async (release: Release) => {
        const isReplaced = writer === THIS_BUILD && !release.opensDataOfThisBuild;
        if (isReplaced) await this.#replaceMember(i, peerUrl, dataDir);
        writer = release;
        const flags = isReplaced ? ['--initial-cluster-state=existing'] : [];
        const member = makeMember({
          ...{ name, peerUrl, initialCluster, clientUrl: this.memberUrls[i] as string },
          ...{ dataDir, flags, env: {}, server: release.musterd, command: ['server'] },
        });
        this.#kills.push(() => member.stop('SIGKILL'));
        await member.start();
        return async () => {
          await member.stop();
          this.#checkLog(name, member.log());
        };
      };
      return new Slot(name, start, { stopsFirst: true });
    });
  }

  /** Removes a stopped member and adds it again without data, so that it gets a snapshot from the others. */
  async #replaceMember(index: number, peerUrl: string, dataDir: string): Promise<void> {
    const other = this.memberUrls[(index + 1) % this.memberUrls.length] as string;
    type Listing = { members: { ID: string; peerURLs: string[] }[] };
    const { members } = (await post(other, '/v3/cluster/member/list', {})) as Listing;
    const { ID } = members.find(({ peerURLs }) => peerURLs.includes(peerUrl)) ?? {};
    // Both changes are refused until the other members have been connected for a while.
    await until(() => post(other, '/v3/cluster/member/remove', { ID }));
    await until(() => post(other, '/v3/cluster/member/add', { peerURLs: [peerUrl] }));
    rmSync(dataDir, { recursive: true });
  }

  async #startGateway({ musterd }: Release, port: number): Promise<Stop> {
    const program = { path: process.execPath, args: [musterd, 'gateway'], env: process.env };
    const gateway = makeGateway(port, this.memberUrls, [], program);
    this.#kills.push(() => gateway.stop('SIGKILL'));
    await gateway.start();
    return async () => {
      this.#checkLog('the gateway', gateway.log());
      await gateway.stop();
    };
  }

  /** A server that misreads a message of another release usually catches a `TypeError`, and logs it. */
  #checkLog(name: string, log: string): void {
    const [line] = /^.*(?:TypeError|Cannot read properties|is not iterable).*$/m.exec(log) ?? [];
    if (line) this.#faults.add(`the log of ${name}`, line);
  }

  #spawn(args: readonly string[], endpoints: string): Child {
    const env = { ...NO_PROXY_VARIABLES, MUSTER_ENDPOINTS: endpoints };
    const child = new Child(process.execPath, args, { env, stdin: 'pipe' });
    this.#kills.push(() => child.stop('SIGKILL'));
    return child;
  }

  async #startProxy(release: Release): Promise<Stop> {
    const name = `proxy-${++this.#started}`;
    const flags = ['--name', name, '--listen', '0', '--upstream', 'orders'];
    const child = this.#spawn([release.musterd, 'proxy', ...flags], this.memberUrls.join());
    const [, port] = await awaitOutput(child, / orders is at \S+:(\d+)\D/);
    const ended = new AbortController();
    this.#kills.push(() => ended.abort());
    const report = (fault: string) => this.#faults.add(name, fault);
    const calls = keepCalling((init) => fetch(`http://127.0.0.1:${port}/`, init), report, ended.signal);
    this.callers.add(name);
    return async () => {
      this.callers.delete(name);
      ended.abort();
      await calls;
      await child.stop('SIGINT');
    };
  }

  async #startInstance({ sdk }: Release, version: string, endpoints: string): Promise<Stop> {
    const id = `instance-${++this.#started}`;
    const child = this.#spawn([locate('instance.child.ts'), sdk, id, version], endpoints);
    await awaitOutput(child, /^registered$/m);
    this.instanceIds.add(id);
    return async () => {
      this.instanceIds.delete(id);
      assert.match(await child.stop(), /^(SIGTERM|exit code 0)$/, child.output);
    };
  }

  async #startClient(release: Release, endpoints: string): Promise<Stop> {
    const name = `client-${++this.#started}`;
    const child = this.#spawn([locate('client.child.ts'), release.sdk, name], endpoints);
    createInterface(child.process.stdout as Readable).on('line', (line) => {
      if (line.startsWith('fault ')) this.#faults.add(name, line.slice('fault '.length));
    });
    await awaitOutput(child, /^started$/m);
    this.callers.add(name);
    return async () => {
      this.callers.delete(name);
      child.process.stdin?.end();
      const [, count] = await awaitOutput(child, /^acknowledged (\d+)$/m);
      this.acknowledged.set(name, Number(count));
    };
  }
}
