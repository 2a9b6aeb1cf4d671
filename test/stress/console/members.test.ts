import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Page } from 'playwright-core';
import { type Console, checkView, NEEDS_CHROMIUM, startConsole } from '../../interop/console/harness.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { keepOpen } from '../../support/keep-open.ts';
import { makeMember, OWN_WATCHES } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';

const ETCD = goProgram('etcd-3.7.5');
const POSITIVE = /^[\d,.]*[1-9]/;

const rowOf = (page: Page, name: string) =>
  page.getByRole('row').filter({ has: page.getByRole('link', { name, exact: true }) });
const chart = (page: Page, title: string) => page.getByRole('region', { name: title, exact: true });
/** Waits until the legend shows such a value for the line with this index. */
const charted = (page: Page, title: string, line: number, value: RegExp) =>
  chart(page, title).getByRole('definition').nth(line).filter({ hasText: value }).waitFor();

/** Writes until the returned function is called. */
function keepWriting(url: string): () => Promise<void> {
  let isWriting = true;
  const writing = (async () => {
    while (isWriting)
      await (await fetch(`${url}/v1/kv/busy`, { method: 'PUT', body: 'x'.repeat(200) })).text();
  })();
  return () => {
    isWriting = false;
    return writing;
  };
}

/** Waits until the chart's canvas has pixels in the colour of its first line, and returns that colour. */
async function drawnColour(page: Page, title: string): Promise<unknown> {
  const drawn = await page.waitForFunction(
    (card) => {
      const { color } = getComputedStyle(card?.querySelector('.swatch') as Element);
      const canvas = card?.querySelector('canvas') as HTMLCanvasElement;
      const pixels = canvas.getContext('2d')?.getImageData(0, 0, canvas.width, canvas.height).data ?? [];
      for (let at = 0; at < pixels.length; at += 4)
        if (`rgb(${pixels[at]}, ${pixels[at + 1]}, ${pixels[at + 2]})` === color) return color;
      return undefined;
    },
    await chart(page, title).elementHandle(),
  );
  return drawn.jsonValue();
}

describe('the members in the console', NEEDS_CHROMIUM, () => {
  let world: Console;
  let page: Page;
  before(async () => {
    world = await startConsole(3, ['--strict-reconfig-check=false']);
    page = await world.open('#/members');
  });
  after(() => world?.close());

  test('each member is there with its role and figures, all from one server', async (t) => {
    const { members, endpoints } = world.cluster;
    const hosts = new Set<string>();
    page.on('request', (request) => hosts.add(new URL(request.url()).origin));
    const watching = new AbortController();
    t.after(() => watching.abort());
    t.after(keepWriting(endpoints[0] as string));
    for (const key of ['a', 'b'])
      await keepOpen(`${endpoints[1]}/v1/watch?key=${key}`, { signal: watching.signal });
    const leader = await world.cluster.leader();
    for (const [index, { name, clientUrl }] of members.entries()) {
      const role = index === leader ? 'leader' : 'follower';
      const hasText = new RegExp(
        `${role}upMuster \\d\\S+ \\([0-9a-f]{12}(-dirty)?\\)${clientUrl}\\d+.*iB of 2 GiB`,
      );
      await rowOf(page, name).filter({ hasText }).waitFor();
    }
    assert.equal(await page.getByRole('row').count(), 4);
    for (const title of ['Writes', 'Read latency']) await charted(page, title, 0, POSITIVE);
    for (const title of ['Size', 'Disk latency']) await charted(page, title, 2, POSITIVE);
    await charted(page, 'Watchers', 1, new RegExp(`^${2 + OWN_WATCHES}$`));
    assert.deepEqual([...hosts], [endpoints[0]]);
  });

  test('the charts follow the theme and the width', async () => {
    const light = await drawnColour(page, 'Read latency');
    await page.emulateMedia({ colorScheme: 'dark' });
    assert.notEqual(await drawnColour(page, 'Read latency'), light);
    await page.getByRole('button', { name: /^Colours/ }).click();
    assert.equal(await drawnColour(page, 'Read latency'), light);
    for (let click = 0; click < 2; click++) await page.getByRole('button', { name: /^Colours/ }).click();
    await page.setViewportSize({ width: 600, height: 800 });
    await page.waitForFunction(() => (document.querySelector('canvas')?.clientWidth ?? 0) > 500);
    await checkView(page, 'members');
  });

  test('a learner and an alarm appear, for a user who may read no key', async (t) => {
    const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [string, string];
    const add = { peerURLs: [peer], isLearner: true };
    const { member } = await world.admin.call<{ member: { ID: string } }>(
      'POST',
      '/v3/cluster/member/add',
      add,
    );
    const peers = world.cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`);
    const name = '<b>m4';
    const learner = makeMember({
      name,
      clientUrl: client,
      peerUrl: peer,
      dataDir: temporaryDirectory('learner'),
      initialCluster: [...peers, `${name}=${peer}`].join(','),
      flags: ['--initial-cluster-state=existing'],
      env: {},
    });
    t.after(() => learner.stop('SIGKILL'));
    await learner.start();
    await world.admin.addUser('ann', { 'nothing/': 'READ' });
    const alarm = { memberID: member.ID, alarm: 'NOSPACE' };
    await world.admin.call('POST', '/v3/maintenance/alarm', { ...alarm, action: 'ACTIVATE' });
    await page.close();
    page = await world.open('#/members', { user: 'ann' });
    await page.getByRole('table').waitFor();
    const headers = { authorization: `Bearer ${world.admin.token}` };
    const atLearner = await fetch(`${client}/v1/members/status`, { headers });
    assert.equal(atLearner.status, 200, await atLearner.text());
    await rowOf(page, name).filter({ hasText: 'learnerNOSPACEMuster' }).waitFor();
    const notice = page.getByRole('alert').filter({ hasText: 'musterd ctl alarm disarm' });
    await notice.getByRole('link', { name }).click();
    await page.getByRole('region', { name: 'Membership' }).getByText(peer).waitFor();
    await checkView(page, 'member');
    await world.admin.call('POST', '/v3/maintenance/alarm', { ...alarm, action: 'DEACTIVATE' });
    await world.admin.call('POST', '/v3/cluster/member/remove', { ID: member.ID });
    await page.evaluate("location.hash = '#/members/m9'");
    await page.getByText('There is no such member').waitFor();
    await page.getByRole('navigation', { name: 'Breadcrumb' }).getByRole('link').click();
  });

  test('it outlives the member that served it, and says when the quorum is lost', async () => {
    const [first, second, third] = world.cluster.members;
    const elsewhere = await world.open('#/services', { user: 'ann' });
    await elsewhere.getByText('Live', { exact: true }).waitFor();
    await elsewhere.route(`${first?.clientUrl}/ui/assets/members-page*`, (route) => route.abort());
    await elsewhere.reload();
    await elsewhere.getByText('Live', { exact: true }).waitFor();
    const roles = page.waitForResponse(
      (one) =>
        one.ok() && one.url().includes('/v1/auth/user?') && !one.url().startsWith(`${first?.clientUrl}/`),
      { timeout: 60_000 },
    );
    await first?.stop('SIGKILL');
    // This page has yet to load the view's code, which its server can no longer send.
    await elsewhere.getByRole('link', { name: 'Members', exact: true }).click();
    // It passes over a member that is slow to answer, so either of the others will do.
    const views = [second, third].map((member) => `${member?.clientUrl}/ui/#/members`);
    await elsewhere.waitForURL(({ href }) => views.includes(href));
    await elsewhere.close();
    await roles;
    await page.getByText('m1 is down. The cluster has a quorum, but stops if one more fails.').waitFor();
    await rowOf(page, 'm1').getByText('down').waitFor();
    await charted(page, 'Size', 0, /^–$/);
    // If m1 was the leader, the page can show it as down before the election is over. A second such row would fail.
    await page.getByRole('row').filter({ hasText: 'leaderup' }).waitFor();
    await third?.stop('SIGKILL');
    await page.getByText('No quorum. This server reaches 1 of 3 voting members').waitFor();
    await rowOf(page, 'm2').getByText('no leader').waitFor();
    await page.close();
  });

  test('a gateway serves the web pages too, and shows the one member of a real etcd', {
    skip: ETCD === undefined,
  }, async (t) => {
    const etcd = await startEtcd(ETCD as string, ['--unsafe-no-fsync=false']);
    t.after(() => etcd.stop());
    const gateway = makeGateway((await freePorts(1))[0] as number, [etcd.url]);
    t.after(() => gateway.stop('SIGKILL'));
    await gateway.start();
    const stopWriting = keepWriting(gateway.url);
    t.after(stopWriting);
    page = await world.open('#/members', { server: gateway.url });
    await page
      .getByRole('row')
      .filter({ hasText: /leaderupetcd 3\.7\.5.* of 2 GiB/ })
      .waitFor();
    for (const title of ['Writes', 'Size', 'Read latency']) await charted(page, title, 0, POSITIVE);
    for (const title of ['Watchers', 'Disk latency', 'Lag']) await charted(page, title, 0, /^\d/);
    await stopWriting();
    const post = async (path: string, body: object) =>
      (
        await fetch(`${etcd.url}/v3/maintenance/${path}`, { method: 'POST', body: JSON.stringify(body) })
      ).json();
    const { header } = (await post('status', {})) as { header: { member_id: string } };
    await post('alarm', { action: 'ACTIVATE', memberID: header.member_id, alarm: 'CORRUPT' });
    for (const path of ['/sdk.js', '/docs', '/docs/swagger-ui-bundle.js']) {
      const response = await fetch(`${gateway.url}${path}`);
      assert.ok(response.ok && (await response.text()).length > 0, path);
      if (path.endsWith('.js')) assert.equal(response.headers.get('content-encoding'), 'gzip');
    }
    await page.getByRole('alert').filter({ hasText: 'Alarm CORRUPT on' }).getByRole('link').waitFor();
    await page.close();
  });
});
