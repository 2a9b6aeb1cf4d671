import assert from 'node:assert/strict';

export const PASSWORD = 'secret';

/** Turns authentication on, with `root` and the user `shop`, who may read all keys or those below `folder`, or also write them. */
export async function addUsers(
  member: string,
  permType: 'READ' | 'READWRITE' = 'READ',
  folder?: string,
): Promise<void> {
  const post = async (path: string, body: object) => {
    const response = await fetch(`${member}/v3/auth/${path}`, { method: 'POST', body: JSON.stringify(body) });
    assert.ok(response.ok, await response.text());
  };
  for (const name of ['root', 'shop']) {
    await post('user/add', { name, password: PASSWORD });
    await post('role/add', { name });
    await post('user/grant', { user: name, role: name });
  }
  const [key, range_end] = folder ? [btoa(folder), btoa(folder.replace(/\/$/, '0'))] : ['AA==', 'AA=='];
  await post('role/grant', { name: 'shop', perm: { permType, key, range_end } });
  await post('enable', {});
}
