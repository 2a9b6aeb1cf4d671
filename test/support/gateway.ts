/** Stand-alone gateways as processes. */
import { Child } from './child.ts';
import { GATEWAY } from './programs.ts';
import { getSecretsKeyFile } from './secrets-key.ts';

type GatewayProcess = {
  readonly url: string;
  /** The id of the running process. */
  readonly pid: number | undefined;
  /** Returns the process's output. */
  log(): string;
  start(): Promise<void>;
  /** How it ended: `exit code 0`, or the signal. */
  stop(signal?: NodeJS.Signals): Promise<string>;
};

/** A gateway on `port` in front of the cluster at `endpoints`; not yet started. */
export function makeGateway(
  port: number,
  endpoints: readonly string[],
  flags: readonly string[] = [],
  program = { path: process.execPath, args: [GATEWAY], env: process.env },
): GatewayProcess {
  const url = `http://127.0.0.1:${port}`;
  const args = [...program.args, `--endpoints=${endpoints.join(',')}`, `--listen-urls=${url}`, ...flags];
  let child: Child | undefined;
  return {
    url,
    get pid() {
      return child?.process.pid;
    },
    log: () => child?.output ?? '',
    start: async () => {
      child = new Child(program.path, args, {
        env: { MUSTER_GATEWAY_SECRETS_KEY_FILE: getSecretsKeyFile(), ...program.env },
      });
      await child.ready(async () => {
        const response = await fetch(`${url}/health`);
        if (response.status !== 200) throw new Error(await response.text());
      }, 60_000);
    },
    stop: async (signal = 'SIGTERM') => {
      const stopping = child;
      child = undefined;
      return stopping ? stopping.stop(signal) : 'not running';
    },
  };
}
