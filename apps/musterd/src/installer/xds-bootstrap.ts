/** `musterd init xds`: writes the file that tells gRPC clients where Muster's xDS listener is. */
import { existsSync, writeFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { CommandFailure } from '@muster/cli/command-line';
import type { CliCommand } from '../process/command.ts';

const FILE = 'xds-bootstrap.json';
export const DEFAULT_XDS_URL = 'http://127.0.0.1:8502';

export const INIT_XDS: CliCommand = {
  name: 'xds',
  summary: `Writes ${FILE}, with which gRPC clients dial xds:///orders`,
  usage: '[URL]',
  description: `URL is where they reach --listen-xds-urls, by default ${DEFAULT_XDS_URL}. With https, the file names the
certificates in MUSTER_CACERT, MUSTER_CERT and MUSTER_KEY.`,
  run: ({ args }) => initXds(args),
};

function initXds(args: readonly string[]): void {
  const [given = DEFAULT_XDS_URL] = args;
  if (args.length > 1 || given.includes(',')) {
    const why = 'a running gRPC client does not move to a second one';
    throw new CommandFailure(
      `expected one URL, since ${why}: name a load balancer in front of the members`,
      2,
    );
  }
  const { scheme, address } = parseXdsUrl(given, 'xds');
  if (existsSync(FILE)) throw new CommandFailure(`nothing was written: ${FILE} would be overwritten`);
  const credentials = scheme === 'https' ? { type: 'tls', config: findTlsFiles() } : { type: 'insecure' };
  const bootstrap = {
    xds_servers: [{ server_uri: address, channel_creds: [credentials], server_features: ['xds_v3'] }],
    // The id names the caller among a service's observers. grpc-js fails every call without a locality.
    node: { id: basename(process.cwd()) || 'grpc-client', locality: {} },
  };
  writeFileSync(FILE, `${JSON.stringify(bootstrap, null, 2)}\n`);
  process.stdout.write(`Written: ${FILE}.
Then: start Muster with --listen-xds-urls, so that clients reach it at ${scheme}://${address},
and start each program that dials xds:///orders with GRPC_XDS_BOOTSTRAP=${resolve(FILE)}
`);
}

/** `target` is the word after `musterd init`, for the error. */
export function parseXdsUrl(given: string, target: string): { scheme: string; address: string } {
  const [, scheme = 'http', address] =
    /^(?:(https?):\/\/)?((?:[\w.-]+|\[[\da-f:.]+\]):\d{1,5})\/?$/i.exec(given) ?? [];
  if (address === undefined)
    throw new CommandFailure(
      `${given}: expected a URL with a port: musterd init ${target} ${DEFAULT_XDS_URL}`,
      2,
    );
  return { scheme: scheme.toLowerCase(), address };
}

export function findTlsFiles(): Record<string, string> {
  const { MUSTER_CACERT, MUSTER_CERT, MUSTER_KEY } = process.env;
  const files = {
    ca_certificate_file: MUSTER_CACERT,
    certificate_file: MUSTER_CERT,
    private_key_file: MUSTER_KEY,
  };
  return Object.fromEntries(
    Object.entries(files).flatMap(([name, path]) => (path ? [[name, resolve(path)]] : [])),
  );
}
