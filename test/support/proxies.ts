/** nginx and HAProxy in front of three members, configured as the operator's guide has it. */
import { readFileSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { connect, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http2';
import { join } from 'node:path';
import { temporaryDirectory } from './at-exit.ts';
import { Child } from './child.ts';
import { freePorts } from './ports.ts';

const PAGE = new URL('../../docs/operating/proxies.md', import.meta.url);

export type ProxyServer = {
  readonly name: string;
  /** For everything but gRPC. */
  readonly url: string;
  /** `host:port` for gRPC. */
  readonly grpc: string;
  /** Returns the process's output. */
  log(): string;
  stop(): Promise<unknown>;
};

/** The page's block in this language, with addresses of this machine in place of its own. */
export function configOf(
  language: string,
  changes: readonly (readonly [from: string | RegExp, to: string])[],
  page = PAGE,
): string {
  const [, block] =
    new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\``, 'm').exec(readFileSync(page, 'utf8')) ?? [];
  return changes.reduce((text, [from, to]) => {
    const changed = text.replaceAll(from, to);
    if (changed === text) throw new Error(`${page}: no ${from} in the block for ${language}`);
    return changed;
  }, block ?? '');
}

/** Stand-ins for members speak one protocol each, so the section `muster_grpc` can have its own `grpcEndpoints`. */
const memberChanges = (endpoints: readonly string[], grpcEndpoints: readonly string[]) => [
  ...grpcEndpoints.map((url, i) => {
    const inSection = new RegExp(`(?<=^\\w+ muster_grpc.*\\n(?: .*\\n)* .*)10.0.0.1${i + 1}:2379`, 'gm');
    return [inSection, new URL(url).host] as const;
  }),
  ...endpoints.map((url, i) => [`10.0.0.1${i + 1}:2379`, new URL(url).host] as const),
];

/** Sends an empty gRPC message through the proxy. Resolves to the response's headers, if there are any. */
export function grpcAnswer({ grpc }: ProxyServer, headers: OutgoingHttpHeaders) {
  const session = connect(`http://${grpc}`);
  return new Promise<IncomingHttpHeaders | undefined>((resolve) => {
    session
      .request({ ':method': 'POST', 'content-type': 'application/grpc', ...headers }, { endStream: false })
      .on('response', resolve)
      .on('error', () => {})
      .on('close', () => resolve(undefined))
      .end(Buffer.alloc(5));
  }).finally(() => session.destroy());
}

/** `bare` is the URL of a naive setup: one member under a path prefix, without WebSocket upgrades. */
export async function startNginx(
  program: string,
  endpoints: readonly string[],
  grpcEndpoints = endpoints,
): Promise<ProxyServer & { readonly bare: string }> {
  const directory = temporaryDirectory('nginx');
  const [http, grpc, bare] = await freePorts(3);
  const site = configOf('nginx', [
    ...memberChanges(endpoints, grpcEndpoints),
    ['listen 80', `listen 127.0.0.1:${http}`],
    ['listen 2379', `listen 127.0.0.1:${grpc}`],
  ]);
  const kinds = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  await Promise.all(kinds.map((kind) => mkdir(join(directory, kind))));
  // The main configuration around the site. It enables compression, as many deployments do.
  const main = `
    ${process.getuid?.() === 0 ? 'user root;' : ''}
    daemon off; worker_processes 1; pid nginx.pid; error_log stderr warn;
    events {}
    http {
      access_log off; gzip on; gzip_proxied any; gzip_min_length 1; gzip_types text/plain application/json;
      ${kinds.map((kind) => `${kind}_temp_path ${kind};`).join(' ')}
      include site.conf;
      upstream member { server ${new URL(endpoints[0] as string).host}; }
      server {
        listen 127.0.0.1:${bare};
        location /muster/ { proxy_pass http://member/; }
      }
    }`;
  await writeFile(join(directory, 'site.conf'), site);
  await writeFile(join(directory, 'nginx.conf'), main);
  const child = new Child(program, ['-e', 'stderr', '-p', directory, '-c', 'nginx.conf']);
  const proxy = await started('nginx', child, `http://127.0.0.1:${http}`, `127.0.0.1:${grpc}`);
  return { ...proxy, bare: `http://127.0.0.1:${bare}/muster` };
}

export async function startHaproxy(
  program: string,
  endpoints: readonly string[],
  grpcEndpoints = endpoints,
): Promise<ProxyServer> {
  const directory = temporaryDirectory('haproxy');
  const [port] = await freePorts(1);
  const config = configOf('haproxy', [
    ...memberChanges(endpoints, grpcEndpoints),
    ['bind :80', `bind 127.0.0.1:${port}`],
  ]);
  const file = join(directory, 'haproxy.cfg');
  await writeFile(file, `global\n  log stderr format raw local0 notice\n\n${config}`);
  const child = new Child(program, ['-db', '-f', file]);
  return started('HAProxy', child, `http://127.0.0.1:${port}`, `127.0.0.1:${port}`);
}

async function started(name: string, child: Child, url: string, grpc: string): Promise<ProxyServer> {
  await child.ready(async () => {
    const { status } = await fetch(`${url}/health`);
    if (status !== 200) throw new Error(`${name} answers ${status}`);
  });
  return { name, url, grpc, log: () => child.output, stop: () => child.stop('SIGTERM') };
}
