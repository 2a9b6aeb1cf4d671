/** The alert rules that `musterd init alerts` writes, evaluated by promtool on made-up series. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect } from '@muster/sdk';
import { parse } from 'yaml';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { putOrigin } from '../../support/imported.ts';
import { startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';

const RULES = fileURLToPath(new URL('../../../apps/musterd/deploy/alerts.yaml', import.meta.url));
const skip = skipWithout('promtool');

const EXPIRY = 'muster_certificate_expiry_timestamp_seconds';
const [SOON, LATE] = [7 * 86_400, 300 * 86_400];
const OWN = 'port="client",kind="own",subject="CN=m"';

/** The series of a member with one healthy instance. A case changes some of them after five minutes. */
const USUAL = {
  up: ['up', '', 1],
  leader: ['etcd_server_has_leader', '', 1],
  used: ['etcd_mvcc_db_total_size_in_use_in_bytes', '', 10],
  quota: ['etcd_server_quota_backend_bytes', '', 100],
  alarms: ['muster_alarms', '', 0],
  full: ['muster_disk_full', '', 0],
  complete: ['muster_catalog_complete', '', 1],
  current: ['muster_catalog_current', 'ns="default"', 1],
  omitted: ['muster_catalog_omitted_services', 'ns="default"', 0],
  healthy: ['muster_service_healthy_instances', 'ns="default",service="orders"', 1],
  passing: ['muster_service_instances', 'ns="default",service="orders",health="passing"', 1],
  critical: ['muster_service_instances', 'ns="default",service="orders",health="critical"', 0],
  checked: ['muster_service_checked_instances', 'ns="default",service="orders"', 0],
  drained: ['muster_service_drained', 'ns="default",service="orders"', 0],
  stale: ['muster_sync_stale_since_seconds', 'ns="default",origin="eu"', 0],
  problem: ['muster_traffic_problem', 'ns="default",service="payments",state="unavailable"', '_'],
  refusing: ['muster_config_readers', 'state="refused"', 0],
  following: ['muster_config_readers', 'state="taken"', 5],
  backup: ['muster_last_backup_timestamp_seconds', '', 1],
  own: [EXPIRY, OWN, LATE],
  client: [EXPIRY, 'port="client",kind="client",subject="orders"', LATE],
  recent: [EXPIRY, 'port="client",kind="recent_client",subject="orders"', LATE],
} as const;

/** A list has the whole series, in promtool's notation. */
type Changes = { readonly [Name in keyof typeof USUAL]?: number | 'gone' | readonly string[] };

const NO_SERVICE: Changes = {
  healthy: 'gone',
  passing: 'gone',
  critical: 'gone',
  checked: 'gone',
  drained: 'gone',
};
const NO_NAMESPACE: Changes = { ...NO_SERVICE, current: 'gone', omitted: 'gone' };
const LOADING: Changes = { ...NO_NAMESPACE, complete: 0 };
const DOWN: Changes = {
  ...NO_NAMESPACE,
  up: 0,
  leader: 'gone',
  used: 'gone',
  quota: 'gone',
  complete: 'gone',
};
const CUT_OFF: Changes = { leader: 0, current: 0, complete: 0 };
const CRITICAL: Changes = { healthy: 0, passing: 0, critical: 1 };

const DATABASE: Changes = { checked: ['3x35'], critical: ['2x35'] };
const TWO_THEN_ONE = ['2x8', '1x30'];

const all = (changes: Changes) => [changes, changes, changes];
const ORDERS = 'ns="default",service="orders"';
const NO_INSTANCE = `alertname="MusterServiceHasNoHealthyInstance",${ORDERS}`;
const HALF_CRITICAL = `alertname="MusterServiceIsHalfCritical",${ORDERS}`;
const CALLS_FAIL = 'alertname="MusterServiceCallsAreFailing",ns="default",service="payments"';
const NOT_COUNTED = 'alertname="MusterServicesAreNotCounted"';
const NO_LEADER = 'alertname="MusterHasNoLeader"';
const CLIENT_EXPIRES = 'alertname="MusterClientCertificateExpires",subject="orders"';
const down = (i: number) => `alertname="MusterServerIsDown",instance="m${i}"`;

/** Each case has the changes of three members, and all alerts that fire then. */
const CASES: Record<string, readonly [members: readonly Changes[], ...alerts: string[]]> = {
  'all is well': [all({})],
  'the last instance is critical': [all(CRITICAL), NO_INSTANCE],
  'the last instance has expired': [all({ healthy: 0, passing: 0, checked: 'gone' }), NO_INSTANCE],
  'it has expired, and the members have restarted': [all(NO_SERVICE), NO_INSTANCE],
  'it has had no instance for as long as the rules look back': [
    all({ healthy: ['0x35'], passing: ['0x35'] }),
  ],
  'a program that only calls services was listed as starting for a minute': [
    all({ healthy: ['0x35'], passing: ['1', '0x35'] }),
  ],
  'its instance has never been healthy': [all({ healthy: ['0x35'] }), NO_INSTANCE],
  'the whole namespace is gone': [all(NO_NAMESPACE), NO_INSTANCE],
  'it has expired, and another namespace cannot be read': [all({ ...NO_SERVICE, complete: 0 }), NO_INSTANCE],
  'it has expired, but a member that is cut off still counts it': [
    [CUT_OFF, NO_SERVICE, NO_SERVICE],
    NO_INSTANCE,
  ],
  'it has recovered, but a member that is cut off does not know': [[{ ...CUT_OFF, ...CRITICAL }, {}, {}]],
  'a member has restarted': [[LOADING, {}, {}]],
  'a member is down': [[DOWN, {}, {}], down(0)],
  'the quorum is lost': [[DOWN, DOWN, CUT_OFF], down(0), down(1), NO_LEADER, NOT_COUNTED],
  'all members are down': [all(DOWN), down(0), down(1), down(2), NO_LEADER],
  'the password is wrong': [all(LOADING), NOT_COUNTED],
  'the service is beyond the limit': [
    all({ ...NO_SERVICE, omitted: 1, complete: 0 }),
    'alertname="MusterServicesAreOmitted",ns="default"',
  ],
  'half of the instances are critical': [all({ critical: 1 }), HALF_CRITICAL],
  'half of the instances have begun to fail their checks': [
    all({ checked: ['2x35'], healthy: TWO_THEN_ONE, passing: TWO_THEN_ONE, critical: ['0x8', '1x30'] }),
    HALF_CRITICAL,
  ],
  "replicas fail the primary's check": [all(DATABASE)],
  'they do so after a failover': [all({ ...DATABASE, healthy: ['1x8', '2', '1x30'] })],
  'the primary fails it too': [all({ ...DATABASE, healthy: 0, passing: 0, critical: 3 }), NO_INSTANCE],
  'the last instance is in maintenance': [all({ healthy: 0, drained: 1 })],
  'it was drained and has left': [all({ ...NO_SERVICE, drained: 1 })],
  'the members have restarted since': [all({ ...NO_SERVICE, drained: ['0x5', '1', 'stale'] })],
  'it was drained, came back and has expired': [
    all({ ...NO_SERVICE, drained: ['1x2', '0x2', 'stale'] }),
    NO_INSTANCE,
  ],
  'one is in maintenance, the other has expired, and a member has missed that': [
    [{ healthy: 0, drained: 1 }, { healthy: 0 }, { healthy: 0 }],
    NO_INSTANCE,
  ],
  'calls fail': [all({ problem: 1 }), CALLS_FAIL],
  "the calls of one member's callers fail": [[{ problem: 1 }, {}, {}], CALLS_FAIL],
  'calls fail for two minutes': [all({ problem: ['_x8', '1', '1', 'stale'] })],
  'an origin is out of sync, which a member that is cut off does not know': [
    [CUT_OFF, { stale: 300 }, { stale: 301 }],
    'alertname="MusterOriginIsOutOfSync",ns="default",origin="eu"',
  ],
  'readers at two members refuse a configuration': [
    [{ refusing: 1 }, { refusing: 2 }, {}],
    'alertname="MusterConfigReadersAreOutOfStep",state="refused"',
  ],
  'a reader refuses a configuration for ten minutes': [all({ refusing: ['0x5', '1x10', '0x20'] })],
  'another importer takes over': [all({ stale: ['0x8', '500', '0x30'] })],
  'the store is nearly full': [all({ used: 90 }), 'alertname="MusterStoreIsNearlyFull"'],
  'an alarm is raised': [all({ alarms: 1 }), 'alertname="MusterAlarmIsRaised"'],
  'only a member that is cut off has an alarm': [[{ ...CUT_OFF, alarms: 1 }, {}, {}]],
  'a disk is full': [[{}, { full: 1 }, {}], 'alertname="MusterDiskIsFull",instance="m1"'],
  'all backups are old': [all({ backup: ['-100000x35'] }), 'alertname="MusterBackupIsOld"'],
  "one member's backup is old": [[{ backup: ['-100000x35'] }, {}, {}]],
  "a member's certificate expires": [
    [{ own: SOON }, {}, {}],
    `alertname="MusterCertificateExpires",instance="m0",${OWN}`,
  ],
  'one instance has an old certificate': [[{ client: SOON }, {}, {}], CLIENT_EXPIRES],
  'a daily job has an old certificate': [all({ client: 'gone', recent: SOON }), CLIENT_EXPIRES],
  'a client has moved with its renewed certificate': [[{ client: 'gone', recent: SOON }, {}, {}]],
  'the store has no quota': [all({ quota: 0 })],
};

function promtool(...args: string[]): void {
  const { status, stdout, stderr } = spawnSync(debianProgram('promtool') as string, args, {
    encoding: 'utf8',
  });
  assert.equal(status, 0, stdout + stderr);
}

test('promtool accepts the rules', { skip }, () => promtool('check', 'rules', RULES));

test('each alert fires once in its case, and at no time in the others', { skip }, () => {
  const tests = Object.entries(CASES).map(([name, [members, ...alerts]]) => ({
    name,
    interval: '1m',
    input_series: [
      { series: 'up{job="other",instance="x"}', values: '0x30' },
      ...members.flatMap((changes, i) =>
        Object.entries(USUAL).map(([key, [metric, labels, usual]]) => {
          const later = changes[key as keyof Changes] ?? usual;
          return {
            series: `${metric}{job="muster",instance="m${i}",${labels}}`,
            values: Array.isArray(later)
              ? later.join(' ')
              : `${usual}x5 ${later === 'gone' ? 'stale' : `${later}x30`}`,
          };
        }),
      ),
    ],
    promql_expr_test: ['ALERTS{alertstate="firing"}', 'max_over_time(ALERTS{alertstate="firing"}[1h])'].map(
      (firing) => ({
        expr: `count without (job, severity, alertstate) (${firing})`,
        eval_time: '30m',
        exp_samples: alerts.map((labels) => ({ labels: `{${labels}}`, value: 1 })),
      }),
    ),
  }));
  const file = join(temporaryDirectory('alerts'), 'cases.json');
  writeFileSync(file, JSON.stringify({ rule_files: [RULES], evaluation_interval: '1m', tests }));
  promtool('test', 'rules', file);
  const tested = Object.values(CASES).flat().join();
  for (const [, alert] of readFileSync(RULES, 'utf8').matchAll(/alert: (\w+)/g))
    assert.ok(tested.includes(`"${alert}"`), `${alert} has no case`);
});

test('a member exports every metric that the rules name, with the labels of the cases', async (t) => {
  const muster = await startMuster(1);
  t.after(() => muster.close());
  const [url] = muster.endpoints;
  const body = JSON.stringify({ url: 'http://10.0.0.1', ttl: 600, check: { tcp: true } });
  const headers = { 'content-type': 'application/json' };
  await fetch(`${url}/v1/services/orders/instances/a`, { method: 'PUT', headers, body });
  await putOrigin(url as string, 'eu');
  await using caller = connect({ endpoints: muster.endpoints });
  await Promise.all(Array.from({ length: 5 }, () => assert.rejects(caller.fetch('http://payments.muster/'))));
  const text = await until(async () => {
    const text = await (await fetch(`${url}/metrics`)).text();
    return text.includes('\nmuster_catalog_complete 1') && text.includes('\nmuster_traffic_problem') && text;
  });
  const { groups } = parse(readFileSync(RULES, 'utf8')) as { groups: { rules: { expr: string }[] }[] };
  const expressions = groups.flatMap(({ rules }) => rules.map(({ expr }) => expr)).join('\n');
  // Functions are followed by a parenthesis, and the names of recorded series have colons.
  const named = new Set(expressions.match(/(?<![\w:"])[a-z]+_\w+(?![\w:(])/g));
  const series = Object.values(USUAL).filter(([metric]) => metric !== 'up');
  assert.deepEqual(named, new Set(series.map(([metric]) => metric)));
  // This member has no TLS. test/stress/access/certificates.test.ts checks the labels of certificates.
  for (const [metric, labels] of series.filter(([name]) => name !== EXPIRY))
    assert.ok(text.includes(`\n${metric}${labels && `{${labels}}`} `), metric);
});
