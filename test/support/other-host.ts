/** Lets a child process take a server on loopback for one on another host. */

const NAME = 'other-host.example';
const PRELOAD = `import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
for (const api of [dns, dns.promises]) {
  const { lookup } = api;
  api.lookup = (name, ...rest) => lookup(name === '${NAME}' ? '127.0.0.1' : name, ...rest);
}
syncBuiltinESMExports();`;

/** With these variables, a process of Node resolves the host of `toOtherHost` to 127.0.0.1. */
export const OTHER_HOST_ENV = { NODE_OPTIONS: `--import=data:text/javascript;base64,${btoa(PRELOAD)}` };

export const toOtherHost = (urls: string | readonly string[]): string =>
  String(urls).replaceAll('127.0.0.1', NAME);
