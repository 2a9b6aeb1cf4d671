import type { Environment } from '@muster/base';
import type { Say, ServiceSpec } from '@muster/supervisor';
import { openRegistry } from '../client/open-registry.ts';
import { formatClientName } from '../client/registry-client.ts';
import { LOGIN_VARIABLE } from '../definition/service.ts';
import { type Access, SharedClient } from '../supervisor/agent.ts';

/** Services share a client if these variables of theirs are equal. */
const CLIENT_VARIABLE = new RegExp(
  `${LOGIN_VARIABLE.source}|^MUSTER_(ENDPOINTS|CACERT|NAMESPACE|ZONE|LANE)$`,
);

/** The agents of `musterd up`: one for each registry, login and location that its services have. */
export class Agents {
  readonly #env: Environment;
  readonly #print: Say;
  readonly #origins: readonly string[];
  readonly #agents = new Map<string, Promise<SharedClient>>();

  /** `env` is the environment that all programs inherit. The pages of `origins` may use the agents' proxies. */
  constructor(env: Environment, print: Say, origins: readonly string[]) {
    this.#env = env;
    this.#print = print;
    this.#origins = origins;
  }

  /** Returns the agent for what `env` names. Rejects with a `CommandFailure` if that is wrong. */
  find(env = this.#env, cacheFile?: string): Promise<SharedClient> {
    const own = Object.entries(env).filter(([name, value]) => value && CLIENT_VARIABLE.test(name));
    const key = JSON.stringify([cacheFile, own.sort()]);
    const agent = this.#agents.get(key) ?? this.#open(Object.fromEntries(own), cacheFile);
    this.#agents.set(key, agent);
    agent.catch(() => this.#agents.delete(key));
    return agent;
  }

  async openAccess(spec: ServiceSpec): Promise<Access> {
    const agent = await this.find({ ...spec.env, ...spec.variables }, spec.cacheFile);
    return agent.prepare(spec);
  }

  /** Resolves with false if a proxy has cut a connection. */
  async close(): Promise<boolean> {
    const close = (opened: Promise<SharedClient>) => opened.then((agent) => agent.close()).catch(() => true);
    const results = await Promise.all([...this.#agents.values()].map(close));
    return results.every(Boolean);
  }

  hurry(): void {
    for (const opened of this.#agents.values()) opened.then((agent) => agent.hurry()).catch(() => {});
  }

  async #open(own: Environment, cacheFile: string | undefined): Promise<SharedClient> {
    const inherited = Object.entries(this.#env).filter(([name]) => !CLIENT_VARIABLE.test(name));
    const logger = { info() {}, warn: (text: string) => this.#print(text) };
    const options = { clientName: formatClientName('musterd up'), logger, ...(cacheFile && { cacheFile }) };
    const registry = await openRegistry({}, options, { ...Object.fromEntries(inherited), ...own });
    return new SharedClient(registry, (text) => this.#print(`musterd: ${text}`), {
      isShared: true,
      origins: this.#origins,
    });
  }
}
