/** Sends the same requests directly and through each form of the proxy. The two may differ only as the reference says. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { Prng } from '@muster/base';
import {
  type RealServer,
  SERVERS,
  type ServerName,
  startServer,
} from '../../../interop/proxy/differential/servers.ts';
import { register } from '../../../support/musterd-proxy.ts';
import { IS_STRESS, SEED } from '../../../support/stress.ts';
import { setUpStage } from '../../../system/proxy/stage.ts';
import { type Case, generateCase, listFixedCases } from './cases.ts';
import { Client, type Seen, type Way } from './client.ts';

const GENERATED_CASES = IS_STRESS ? 400 : 20;
const LIMIT_MS = 20_000;
const LISTED_LIMIT_MS = 100;
const NAMES = Object.keys(SERVERS) as ServerName[];
const skip = NAMES.some((name) => !SERVERS[name].command[0]);

const home = setUpStage(NAMES.flatMap((name) => ['--upstream', name]));
/** This cluster reaches the servers with the proxy of `home` as its edge. */
const abroad = setUpStage();

/** Returns the differences in the table of the proxy's README, such as `request via: added`. */
function readAllowed(): Set<string> {
  const page = readFileSync(new URL('../../../../packages/proxy/README.md', import.meta.url), 'utf8');
  const section = page.split('\n## ').find((text) => text.startsWith('Differences')) ?? '';
  return new Set(
    [...section.matchAll(/^\| `(.+?)` \| (\w+) \|/gm)].flatMap(([, aspects = '', change]) =>
      aspects.split('`, `').map((aspect) => `${aspect}: ${change}`),
    ),
  );
}

/** Returns the name of each difference, with both values. */
function compare({ listedAs }: Case, direct: Seen, proxied: Seen): [string, string][] {
  const aspects = Object.keys({ ...direct, ...proxied }).filter(
    (aspect) => direct[aspect] !== proxied[aspect],
  );
  if (listedAs) return proxied.outcome || aspects.includes('status') ? [[`${listedAs}: removed`, '']] : [];
  return aspects.map((aspect) => {
    const [before, after] = [direct[aspect], proxied[aspect]];
    const change = before === undefined ? 'added' : after === undefined ? 'removed' : 'changed';
    const isUnusual = aspect === 'reason' && !/^[ -~]+$/.test(before ?? '');
    return [`${isUnusual ? 'unusual reason' : aspect}: ${change}`, JSON.stringify([before, after])];
  });
}

/** Registers a server in both clusters, and returns the ways to it. */
async function publish(name: ServerName, server: RealServer): Promise<Record<string, Way>> {
  const [{ scheme }, { port }, upstream] = [SERVERS[name], home.proxy, home.proxy.findUpstream(name)];
  await register(home.muster, name, `${scheme}://127.0.0.1:${server.port}`);
  const imported = {
    url: `${scheme}://127.0.0.1:${port}`,
    status: 'up',
    permanent: true,
    origin: 'home',
    cluster: 'home',
  };
  await abroad.muster.kv.put(`/muster/default/services/${name}/a@home`, JSON.stringify(imported));
  return {
    'an upstream port': { port: upstream, host: `127.0.0.1:${upstream}` },
    'NAME.muster': { port, host: `${name}.muster` },
    'NAME.localhost': { port, host: `${name}.localhost:${port}` },
    ...(scheme === 'http' && { 'a whole URL': { port, host: `${name}.muster:8080`, form: 'url' } }),
    CONNECT: { port, host: `${name}.muster:443`, form: 'tunnel' },
    'an edge': { port: abroad.proxy.port, host: `${name}.home.cluster.muster` },
  };
}

/** Adds an example of each difference that a server shows to `found`. */
async function findDifferences(t: TestContext, name: ServerName, found: Map<string, string>): Promise<void> {
  const [server, { scheme }, prng] = [await startServer(name), SERVERS[name], new Prng(`${SEED} ${name}`)];
  t.after(() => server.child.stop('SIGKILL'));
  const open = (way: Way) => {
    const client = new Client(way, server, scheme);
    t.after(() => client.close());
    return client;
  };
  const cases = [
    ...listFixedCases(name),
    ...Array.from({ length: GENERATED_CASES }, () => generateCase(name, prng)),
  ];
  const observe = async (client: Client, given: Case, limitMs: number) => {
    const sendPlain = () => client.observe({ ...(cases[0] as Case), hasLength: given.hasLength }, LIMIT_MS);
    if (given.followsClose) await sendPlain().then(server.closeConnections);
    const seen = await client.observe(given, limitMs);
    // The frames of a case arrive before the next request on the same connection does.
    if (scheme !== 'http') await sendPlain();
    const frames = server.frames.splice(0);
    // If the server resets a stream too, chance decides which side is first.
    const isRace = scheme === 'h2c' && given.plan.mode === 'early';
    for (const frame of isRace ? [] : frames) seen[given.rstCode ? 'code of a cancellation' : frame] = frame;
    return seen;
  };
  const direct = open({ port: server.port, host: `127.0.0.1:${server.port}` });
  const forms = Object.entries(await publish(name, server)).map(([form, way]) => [form, open(way)] as const);
  for (const given of cases) {
    const described = `${name}, ${JSON.stringify(given).replace(/v{9,}/g, 'v…').slice(0, 900)}`;
    const expected = await observe(direct, given, LIMIT_MS);
    if (expected.outcome)
      assert.fail(
        `no direct end of ${described}: ${JSON.stringify(expected)}\n${server.child.output.slice(-2000)}`,
      );
    for (const [form, client] of forms) {
      const seen = await observe(client, given, given.listedAs ? LISTED_LIMIT_MS : LIMIT_MS);
      if (seen.outcome && !given.listedAs) {
        found.set(`no end of ${described}`, `through ${form}: ${JSON.stringify(seen)}`);
        break;
      }
      for (const [difference, values] of compare(given, expected, seen))
        if (!found.has(difference))
          found.set(difference, `${values.slice(0, 300)} through ${form} to ${described}`);
    }
  }
}

test('real servers and their clients see exactly the differences that the reference lists', {
  skip,
}, async (t) => {
  const [allowed, found] = [readAllowed(), new Map<string, string>()];
  await Promise.all(NAMES.map((name) => findDifferences(t, name, found)));
  const faults = [
    ...[...found].flatMap(([difference, example]) =>
      allowed.has(difference) ? [] : `${difference} ${example}`,
    ),
    ...[...allowed].flatMap((difference) =>
      found.has(difference) ? [] : `${difference} is listed, but did not occur`,
    ),
  ];
  assert.ok(faults.length === 0, faults.join('\n'));
});
