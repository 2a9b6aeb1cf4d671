/** A gateway whose cluster cannot be reached must fail at once, so that its clients try another. */
import assert from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { test } from 'node:test';
import { Child } from '../../support/child.ts';
import { dnsPortIn } from '../../support/dns.ts';
import { freePorts } from '../../support/ports.ts';
import { GATEWAY } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

test('a gateway that has never reached its cluster does not wait for a connection', async (t) => {
  const [port, consulPort] = await freePorts(2);
  // A call that waited for a connection would end at its deadline, which is another error.
  const gateway = new Child(process.execPath, [
    GATEWAY,
    '--endpoints=http://127.0.0.1:1',
    '--dial-timeout=1h',
    `--listen-urls=http://127.0.0.1:${port}`,
    '--listen-dns=127.0.0.1:0',
    '--dns-user=dns:secret',
    `--listen-consul-urls=http://127.0.0.1:${consulPort}`,
  ]);
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.ready(() => fetch(`http://127.0.0.1:${consulPort}/v1/status/leader`), 60_000);
  for (const url of [
    `http://127.0.0.1:${consulPort}/v1/health/service/orders`,
    `http://127.0.0.1:${port}/v1/sd/prometheus`,
    `http://127.0.0.1:${port}/v1/services/orders/instances`,
  ]) {
    const response = await fetch(url);
    assert.match(`${response.status} ${await response.text()}`, /^503 .*no connection to any of/, url);
  }
  const resolver = new Resolver({ timeout: 30_000 });
  resolver.setServers([`127.0.0.1:${dnsPortIn(gateway.output)}`]);
  await assert.rejects(resolver.resolve4('orders.muster'), { code: 'ESERVFAIL' });
  await until(() => /\(ECONNREFUSED\).*the cluster is unreachable/.test(gateway.output));
  await until(() => /no connection to any of.*a DNS query got SERVFAIL/.test(gateway.output));
});
