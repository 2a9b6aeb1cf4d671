/** How a member follows an OIDC issuer's keys: through rotations, floods of unknown keys, outages and restarts. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { applyAccess } from '../../support/access.ts';
import { type MusterCluster, type MusterMember, startMuster } from '../../support/muster.ts';
import { AUDIENCE, createKey, startIssuer, type TokenIssuer } from '../../support/token-issuer.ts';
import { until } from '../../support/until.ts';
import { addUsers, PASSWORD } from '../../support/users.ts';

const NAMES = ['rotating', 'flooded', 'away', 'neverSeen', 'withoutIds'] as const;
const issuers = {} as Record<(typeof NAMES)[number], TokenIssuer>;
const SUBJECT = { 'kubernetes.io': { namespace: 'shop' } };
let muster: MusterCluster;
let member: MusterMember;

before(async () => {
  muster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
  [member] = muster.members as [MusterMember];
  await addUsers(member.clientUrl);
  for (const name of NAMES) issuers[name] = await startIssuer();
  issuers.neverSeen.isAway = true;
  issuers.withoutIds.keys = [await createKey(null), await createKey(null)];
  const rules = [
    { claim: 'kubernetes.io.namespace', value: 'shop', role: 'viewer' },
    { claim: 'email', value: 'ann@example.com', role: 'viewer' },
  ];
  const declared = Object.values(issuers).map(({ url }) => ({ url, audience: AUDIENCE, rules }));
  await applyAccess(member.clientUrl, { issuers: declared }, `--user=root:${PASSWORD}`);
});
after(() => muster?.close());

async function readStatus(token: string): Promise<number> {
  const response = await fetch(`${member.clientUrl}/v1/services`, {
    headers: { authorization: `Bearer ${token}` },
  });
  await response.arrayBuffer();
  return response.status;
}

test('a new key counts at once, and the tokens of a withdrawn one end', async () => {
  const { rotating: issuer } = issuers;
  const old = await issuer.sign(SUBJECT);
  assert.equal(await readStatus(old), 200);
  issuer.keys = [await createKey()];
  assert.equal(await readStatus(await issuer.sign(SUBJECT)), 200);
  assert.equal(await readStatus(old), 401);
});

test('tokens with unknown keys cause a fetch every three seconds at most, and hold up no valid one', async () => {
  const { flooded: issuer } = issuers;
  const { privateKey } = await createKey();
  const forged = await Promise.all(
    Array.from({ length: 300 }, (_, i) => issuer.sign(SUBJECT, { privateKey, jwk: { kid: `unknown-${i}` } })),
  );
  const [before, startMs] = [issuer.fetches, performance.now()];
  const statuses = await Promise.all(forged.slice(100).map(readStatus));
  for (const token of forged.slice(0, 100)) statuses.push(await readStatus(token));
  assert.deepEqual(new Set(statuses), new Set([401]));
  assert.equal(await readStatus(await issuer.sign(SUBJECT)), 200);
  // The first fetch and the periodic one may fall into this time too.
  assert.ok(
    issuer.fetches - before <= 3 + (performance.now() - startMs) / 3000,
    `${issuer.fetches - before} fetches`,
  );
  issuer.keys = [await createKey(), ...issuer.keys];
  const rotated = await issuer.sign(SUBJECT);
  await until(async () => (await readStatus(rotated)) === 200);
});

test('keys without ids are all tried', async () => {
  const { withoutIds: issuer } = issuers;
  for (const key of issuer.keys) assert.equal(await readStatus(await issuer.sign(SUBJECT, key)), 200);
  assert.equal(await readStatus(await issuer.sign(SUBJECT, await createKey(null))), 401);
});

test('among several issuers, a name says which of them has verified the address', async () => {
  const token = await issuers.away.sign({ email: 'ann@example.com', email_verified: true });
  const response = await fetch(`${member.clientUrl}/v1/auth/user`, {
    headers: { authorization: `Bearer ${token}` },
  });
  assert.equal(((await response.json()) as { name: string }).name, `${issuers.away.url}#ann@example.com`);
});

test('an issuer that was never reached is an outage and no bad login, and the log says why', async () => {
  const { neverSeen: issuer } = issuers;
  const token = await issuer.sign(SUBJECT);
  assert.equal(await readStatus(token), 503);
  await until(() => member.log().includes(`"issuer":"${issuer.url}","error":`));
  issuer.isAway = false;
  await until(async () => (await readStatus(token)) === 200);
});

test("an issuer's outage ends no login, not even after a failed fetch and a restart", async () => {
  const { away: issuer } = issuers;
  const token = await issuer.sign(SUBJECT);
  assert.equal(await readStatus(token), 200);
  issuer.isAway = true;
  assert.equal(await readStatus(await issuer.sign(SUBJECT, await createKey())), 401);
  assert.equal(await readStatus(token), 200);
  await member.stop('SIGKILL');
  await member.start();
  for (const valid of [token, await issuer.sign(SUBJECT)]) assert.equal(await readStatus(valid), 200);
});
