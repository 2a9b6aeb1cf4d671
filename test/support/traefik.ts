/** Traefik, configured as the guide to Consul's API has it. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from './at-exit.ts';
import { configOf } from './proxies.ts';

export const CONSUL_GUIDE = new URL('../../docs/guide/consul.md', import.meta.url);

/** These settings keep Traefik from calling its makers. It logs its warnings, and each failed request with the server that it chose. */
const TEST_SETTINGS = `global:
  checkNewVersion: false
  sendAnonymousUsage: false
log:
  level: WARN
accessLog:
  filters:
    statusCodes: ["500-599"]
`;

/**
 * Creates the guide's files for a Traefik that listens at `port` and follows Consul's API at `consulPort`, both on 127.0.0.1. Returns
 * the directory in which to run `traefik --configFile=traefik.yml`. It needs the program `openssl`.
 */
export function prepareTraefik(port: number, consulPort: number): string {
  const cwd = temporaryDirectory('traefik');
  const addresses = [
    [':80"', `127.0.0.1:${port}"`],
    [':8500', `:${consulPort}`],
  ] as const;
  writeFileSync(join(cwd, 'traefik.yml'), TEST_SETTINGS + configOf('yaml', addresses, CONSUL_GUIDE));

  const [, commands] = /^```sh\n(openssl [\s\S]*?)^```/m.exec(readFileSync(CONSUL_GUIDE, 'utf8')) ?? [];
  if (commands === undefined) throw new Error(`${CONSUL_GUIDE}: no block creates a certificate with openssl`);
  execFileSync('sh', ['-ec', commands], { cwd, stdio: 'pipe', timeout: 30_000 });
  return cwd;
}
