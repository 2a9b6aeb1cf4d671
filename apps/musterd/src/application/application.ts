import { waitAtMost } from '@muster/base';
import { Failure } from '@muster/cli/command-line';
import { foregroundClock } from '@muster/sdk/node-clock';
import {
  DEADLINES,
  MainLoop,
  type RestartOptions,
  type ServiceSpec,
  type Stop,
  Supervisor,
} from '@muster/supervisor';
import { createHost } from '../supervisor/host.ts';
import { Agents } from './agents.ts';
import type { Requester } from './control.ts';
import { readApplication } from './file.ts';
import type { Output } from './output.ts';
import { describeReplica, type Row } from './rows.ts';
import type { Source } from './service.ts';

/** A running `musterd up`. It connects the supervisor with the file, the output and the commands from other terminals. */
export class Application {
  readonly loop = new MainLoop(foregroundClock);
  readonly supervisor: Supervisor;
  readonly agents: Agents;
  /** The port for `NAME.localhost`, once it is open. */
  proxyPort: number | undefined;

  readonly #source: Source;
  readonly #keys: readonly string[];

  /** `keys` are the only services of the file that this application may run. An empty list allows all. */
  constructor(source: Source, keys: readonly string[], output: Output) {
    this.#source = source;
    this.#keys = keys;
    this.agents = new Agents(source.env, output.say);
    const host = createHost({
      say: (text) => output.say(`musterd: ${text}`),
      openAccess: (spec) => this.agents.openAccess(spec),
      openStreams: (spec, { label }) => {
        output.alignTo(this.supervisor.replicas.map((replica) => replica.label));
        return output.open(spec.key, label);
      },
    });
    this.supervisor = new Supervisor(this.loop, host);
  }

  list(): Row[] {
    return this.supervisor.replicas.map((replica) => describeReplica(replica, this.proxyPort));
  }

  async restart(
    { key, options }: { key: string; options: RestartOptions },
    { say }: Requester,
  ): Promise<void> {
    await this.supervisor.restart(this.#readService(key), options, say);
    say(`${key} is restarted`);
  }

  async shutDown(stop: Stop): Promise<void> {
    await this.supervisor.shutDown(stop);
    await waitAtMost(foregroundClock, DEADLINES.stop.hurriedRegistryMs, this.agents.close());
  }

  /** Reads a service from the file as that is now. */
  #readService(key: string): ServiceSpec {
    if (this.#keys.length > 0 && !this.#keys.includes(key))
      throw new Failure(
        `this \`musterd up\` runs only ${this.#keys.join(', ')}: start ${key} with another`,
        2,
      );
    return readApplication(this.#source, [key])[0] as ServiceSpec;
  }
}
