/** The supervisor's `InstanceProbe` for a real program. */
import { networkInterfaces } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { withBrackets, withoutBrackets } from '@muster/base';
import { type Instance, type InstancePut, isLoopback, parseUrl, parseUrlPort } from '@muster/contract';
import { type ProbeTarget, probeGrpcAnswer, probeHttpAnswer } from '@muster/probes';
import type { Check } from '@muster/sdk';
import { getInstance, send } from '@muster/sdk/admin';
import { createHealthCheck, createProbeTlsChooser, type ProbeTlsChooser } from '@muster/sdk/health-check';
import { isServing } from '@muster/services';
import {
  adviseKinds,
  type CheckResult,
  DEADLINES,
  type InstanceProbe,
  type Launch,
  type Location,
  type Say,
  type ServiceSpec,
  speaksHttp,
  spellField,
} from '@muster/supervisor';
import { describeForeign, endpoints } from '../client/project.ts';
import { answers } from '../process/ports.ts';
import type { SharedClient } from './agent.ts';
import { runCheckCommand } from './check-command.ts';
import type { LaunchPlan } from './launch.ts';
import type { ProcessGroup } from './program.ts';

/** A program's home page may wait for a service that waits for this one. No application has this path, so most answer it at once. */
const UNKNOWN_PATH = '/.well-known/muster-ready';

/** A running program, and how it was started. */
type Subject = {
  readonly spec: ServiceSpec;
  readonly launch: Launch;
  readonly plan: LaunchPlan;
  readonly program: ProcessGroup;
  /** Tells whether the program has got a secret, which its `healthcheck` may print. */
  hasSecret(): boolean;
};

export class ProgramProbe implements InstanceProbe {
  readonly #subject: Subject;
  readonly #agent: SharedClient;
  readonly #say: Say;
  readonly #closing = new AbortController();
  readonly #checkPort: () => Promise<CheckResult>;
  readonly #chooseTls: ProbeTlsChooser;
  /** This machine's addresses towards the registry, once that has answered. */
  #routes: readonly string[] = [];
  /** The host at which the program listens. */
  #host = 'localhost';
  /** The URL with which a program has registered itself. It may name another port than the program was given. */
  #ownUrl: URL | undefined;
  #isPortForeign = false;

  constructor(subject: Subject, agent: SharedClient, say: Say) {
    this.#subject = subject;
    this.#agent = agent;
    this.#say = say;

    const { spec, launch } = subject;
    const check = (spec.fields.check ?? { tcp: true }) as Check;
    const { readTls } = agent.registry;
    const getUrl = async () => formatUrl(spec.scheme, this.#host, launch.port);
    this.#checkPort = createHealthCheck(check, getUrl, { readTls });
    this.#chooseTls = createProbeTlsChooser(readTls);
  }

  locate(): Promise<Location> {
    return this.#subject.spec.kind === 'self-registering' ? this.#locateRegistration() : this.#locatePort();
  }

  async requestAnswer(): Promise<CheckResult> {
    const { scheme } = this.#findEndpoint();
    if (!speaksHttp({ scheme })) return { health: 'unknown', reason: 'it speaks no HTTP' };

    const answered = new AbortController();
    const signal = AbortSignal.any([answered.signal, this.#closing.signal]);
    const target = { ...(await this.findTarget(DEADLINES.start.answerMs)), signal };
    if (scheme.startsWith('grpc')) return probeGrpcAnswer(target);

    const ask = (path: string) => probeHttpAnswer(target, path, scheme === 'h2c');
    const home = ask('/');
    const other = pause(DEADLINES.start.secondPathMs, UNKNOWN_PATH, { signal }).then(ask, () => home);
    return Promise.race([home, other]).finally(() => answered.abort());
  }

  /** Returns how a request reaches the program. `close` ends that request. */
  async findTarget(timeoutMs: number): Promise<ProbeTarget> {
    const { scheme, host, port } = this.#findEndpoint();
    const address = { host, port, timeoutMs };
    const tls = /^(https|grpcs|wss)$/.test(scheme) ? await this.#chooseTls(address) : undefined;
    return { ...address, tls, headers: { 'user-agent': 'muster-probe' }, signal: this.#closing.signal };
  }

  async check(): Promise<CheckResult> {
    const { spec } = this.#subject;
    const result = await this.#runCheck();
    // A command does not notice that the host has lost its address.
    const mayHaveMoved = spec.kind === 'server' && (result.health === 'critical' || spec.health.test);
    if (!mayHaveMoved || !(await this.#followNewAddress())) return result;
    return { ...(await this.#runCheck()), url: this.#formatPublicUrl() };
  }

  close(): void {
    this.#closing.abort();
  }

  #findEndpoint(): { readonly scheme: string; readonly host: string; readonly port: number } {
    const { spec, launch } = this.#subject;
    if (!this.#ownUrl) return { scheme: spec.scheme, host: this.#host, port: launch.port };

    const { protocol, hostname, href } = this.#ownUrl;
    const host = withoutBrackets(hostname);
    return { scheme: protocol.slice(0, -1), host, port: parseUrlPort(href) ?? launch.port };
  }

  async #runCheck(): Promise<CheckResult> {
    const { spec, plan, hasSecret } = this.#subject;
    if (plan.test) {
      const { output, ...result } = await runCheckCommand(spec, plan, this.#closing.signal);
      return output === undefined || hasSecret() ? result : { ...result, output };
    }
    return spec.kind === 'self-registering' ? this.#checkRegistration() : this.#checkPort();
  }

  async #locatePort(): Promise<Location> {
    const { spec, launch, program } = this.#subject;
    // Finding the owner of a port reads the files of every process.
    if (this.#isPortForeign) await pause(DEADLINES.slowPollMs);

    if (this.#routes.length === 0) this.#routes = await this.#agent.resolveAddresses();
    if (this.#routes.length === 0) return { obstacle: 'registry', reason: this.#describeMissingRegistry() };

    const hosts = listHosts(this.#routes, spec.fields);
    const host = await findHost(hosts, launch.port);
    if (host === undefined) return { obstacle: 'program', reason: this.#describeClosedPort(hosts) };

    this.#isPortForeign = await program.hasLost(launch.port);
    if (this.#isPortForeign) {
      const reason = `port ${launch.port} belongs to another program: end that one, or choose another port`;
      return { obstacle: 'foreignPort', reason };
    }

    // A port that has closed meanwhile had no owner to find. And if the program began to listen during the first look, this one finds a better address.
    const confirmed = await findHost(hosts, launch.port);
    if (confirmed === undefined) return { obstacle: 'program', reason: this.#describeClosedPort(hosts) };

    this.#host = confirmed;
    return { url: this.#formatPublicUrl() };
  }

  #describeMissingRegistry(): string {
    const { registry } = this.#agent;
    const advice = 'Start one with: npx --no-install musterd';
    return describeForeign(registry) ?? `no registry answers at ${endpoints(registry).join(', ')}. ${advice}`;
  }

  #describeClosedPort(hosts: readonly string[]): string {
    const { spec, launch } = this.#subject;
    const urls = hosts.map((host) => formatUrl(spec.scheme, host, launch.port)).join(' or ');
    const quotes = spec.isFromFlags
      ? " '$PORT' needs quotes in a command, or your shell puts nothing there."
      : '';
    const ownPort = `If it has a port of its own, give it ${spellField(spec, 'port', 'NUMBER')}`;
    return `nothing answers at ${urls}. It may still be starting. If not, does it listen on the port that PORT says?${quotes} ${ownPort}. ${adviseKinds(spec)}`;
  }

  /** Returns whether the program has stopped answering at its host, and answers at a new address of this machine. */
  async #followNewAddress(): Promise<boolean> {
    const { spec, launch } = this.#subject;
    if (isLoopback(this.#host) || (await findHost([this.#host], launch.port))) return false;

    const routes = await this.#agent.resolveAddresses();
    const host = await findHost(listHosts(routes, spec.fields), launch.port);
    if (host === undefined || host === this.#host || isLoopback(host)) return false;

    const from = this.#formatPublicUrl();
    this.#host = host;
    const to = this.#formatPublicUrl();
    if (to !== from)
      this.#say(`${spec.name} has moved from ${from} to ${to}, because the address of this host has changed`);
    return true;
  }

  #formatPublicUrl(): string {
    const { spec, launch } = this.#subject;
    const { url, address = this.#host, port = launch.port } = spec.fields;
    return url ?? formatUrl(spec.scheme, address, port);
  }

  async #locateRegistration(): Promise<Location> {
    const instance = await this.#readRegistration();
    if (instance?.url && isServing(instance)) {
      this.#ownUrl = parseUrl(instance.url);
      return { url: instance.url };
    }

    const advice = 'Does it register with the id in MUSTER_ID, as the SDK does by default?';
    return { obstacle: 'program', reason: `no instance ${this.#subject.launch.id} serves. ${advice}` };
  }

  async #checkRegistration(): Promise<CheckResult> {
    const instance = await this.#readRegistration();
    return { health: instance?.health ?? 'unknown', reason: instance?.healthReason };
  }

  async #readRegistration(): Promise<Instance | undefined> {
    const { spec, launch } = this.#subject;
    const request = getInstance({ service: spec.name, id: launch.id, lane: spec.fields.lane });
    const response = await send(this.#agent.registry.muster, request).catch(() => undefined);
    return response?.body;
  }
}

function formatUrl(scheme: string, address: string, port: number): string {
  return `${scheme}://${withBrackets(address)}:${port}`;
}

/** Returns the hosts at which the program may listen: on the routes to the members, and what a fixed location allows. */
function listHosts(routes: readonly string[], { address, url }: InstancePut): string[] {
  // Use `localhost`, because some programs listen on only one of 127.0.0.1 and ::1.
  const hosts = routes.map((route) => (isLoopback(route) ? 'localhost' : route));
  if (url !== undefined || address !== undefined) hosts.push('localhost');
  // Another machine's address may be that of a forwarded port, which accepts connections before the program does.
  if (address !== undefined && isOwnAddress(address)) hosts.push(address);
  return [...new Set(hosts)];
}

function isOwnAddress(address: string): boolean {
  const interfaces = Object.values(networkInterfaces()).flat();
  return isLoopback(address) || interfaces.some((own) => own?.address === address);
}

/** Returns the first host at which the program answers. It may listen on only one IP family. */
async function findHost(hosts: readonly string[], port: number): Promise<string | undefined> {
  const answering = await Promise.all(hosts.map((host) => answers(formatUrl('http', host, port))));
  return hosts.find((_, index) => answering[index]);
}
