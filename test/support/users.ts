import assert from 'node:assert/strict';

export const PASSWORD = 'secret';

/** Turns authentication on, with `root` and the user `shop`, who may read everything, or also write it. */
export async function addUsers(member: string, permType: 'READ' | 'READWRITE' = 'READ'): Promise<void> {
  const post = async (path: string, body: object) => {
    const response = await fetch(`${member}/v3/auth/${path}`, { method: 'POST', body: JSON.stringify(body) });
    assert.ok(response.ok, await response.text());
  };
  for (const name of ['root', 'shop']) {
    await post('user/add', { name, password: PASSWORD });
    await post('role/add', { name });
    await post('user/grant', { user: name, role: name });
  }
  await post('role/grant', { name: 'shop', perm: { permType, key: 'AA==', range_end: 'AA==' } });
  await post('enable', {});
}
