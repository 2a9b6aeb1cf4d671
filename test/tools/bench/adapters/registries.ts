/** Muster and Consul, each as one server that is filled with the same instances. */
import assert from 'node:assert/strict';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { condaProgram } from '../../../support/conda.ts';
import { startMuster } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';

export type Service = { readonly name: string; readonly size: number };

export type Registry = AsyncDisposable & {
  /** The URL of Consul's API. */
  readonly url: string;
  readonly dnsPort: number;
  /** What follows the name of a service in DNS. */
  readonly domain: string;
};

const HOSTS = 2000;
const WRITERS = 32;

/** Sends one request for each instance. */
async function fill(
  services: readonly Service[],
  requestOf: (service: string, id: string, address: string, port: number) => [url: string, body: object],
): Promise<void> {
  const instances = services.flatMap(({ name, size }) => Array.from({ length: size }, () => name)).entries();
  const write = async () => {
    for (const [i, name] of instances) {
      const host = i % HOSTS;
      const [url, body] = requestOf(
        name,
        `i${i}`,
        `10.0.${host >> 8}.${host & 255}`,
        8000 + Math.floor(i / HOSTS),
      );
      const headers = { 'content-type': 'application/json' };
      const response = await fetch(url, { method: 'PUT', headers, body: JSON.stringify(body) });
      assert.ok(response.ok, await response.text());
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

export async function startMember(services: readonly Service[]): Promise<Registry> {
  const [dnsPort = 0, port] = await freePorts(2);
  const url = `http://127.0.0.1:${port}`;
  const cluster = await startMuster(1, {
    flags: [`--listen-dns=127.0.0.1:${dnsPort}`, `--listen-consul-urls=${url}`],
  });
  await fill(services, (service, id, address, port) => [
    `${cluster.endpoints[0]}/v1/services/${service}/instances/${id}`,
    { address, port, tags: ['web'], health: 'passing', ttl: '1h' },
  ]);
  return { url, dnsPort, domain: 'muster', [Symbol.asyncDispose]: cluster.close };
}

export async function startConsul(services: readonly Service[]): Promise<Registry> {
  const [dnsPort = 0, http, server, gossip] = await freePorts(4);
  const url = `http://127.0.0.1:${http}`;
  const child = new Child(condaProgram('consul') ?? 'consul', [
    ...'agent -server -bootstrap -bind=127.0.0.1 -log-level=err -serf-wan-port=-1'.split(' '),
    ...`-dns-port=${dnsPort} -http-port=${http} -server-port=${server} -serf-lan-port=${gossip}`.split(' '),
    `-data-dir=${temporaryDirectory('consul')}`,
    '-hcl=disable_update_check=true',
  ]);
  await child.ready(
    async () => assert.match(await (await fetch(`${url}/v1/status/leader`)).text(), /:/),
    60_000,
  );
  await fill(services, (Service, ID, Address, Port) => [
    `${url}/v1/catalog/register`,
    {
      Node: Address.replaceAll('.', '-'),
      Address,
      Service: { Service, ID, Address, Port, Tags: ['web'] },
      Check: { CheckID: ID, Name: ID, ServiceID: ID, Status: 'passing' },
    },
  ]);
  return {
    url,
    dnsPort,
    domain: 'service.consul',
    [Symbol.asyncDispose]: async () => void (await child.stop('SIGKILL')),
  };
}
