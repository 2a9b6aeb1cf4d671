import assert from 'node:assert/strict';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseWebhookTypes, parseWebhookUrls, readWebhookSecrets, toRequest } from './webhooks.ts';

const DELIVERY = { id: 'evt', text: '', event: { type: 'restore', time: '', revision: 2 } } as const;

test('addresses are separated by commas, and may have some', () => {
  const urls = parseWebhookUrls('https://a.example/x?to=1,2, http://b.example,http://b.example');
  assert.deepEqual(urls.map(String), ['https://a.example/x?to=1,2', 'http://b.example/']);
  for (const text of ['hooks.example/x', 'https://a.example,file:///etc/passwd'])
    assert.throws(() => parseWebhookUrls(text), /begin with https/);
  assert.throws(() => parseWebhookTypes('config,secrets'), /expected all, or some of registered/);
});

test('each secret of the file gives a signature, and a short one is refused', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'webhook-'));
  const read = (text: string) => {
    writeFileSync(join(folder.path, 'secret'), text);
    return readWebhookSecrets(join(folder.path, 'secret'));
  };
  const [former, next] = ['a', 'b'].map((letter) => btoa(letter.repeat(32)));
  const secrets = read(`\ufeff# Until March\r\nwhsec_${former}\r\n\r\n${next}\r\n`);
  assert.match(toRequest(DELIVERY, secrets, 0).headers['webhook-signature'] ?? '', /^v1,\S{44} v1,\S{44}$/);
  for (const text of ['', 'whsec_c2hvcnQ=', 'a password'])
    assert.throws(() => read(text), /at least 24 bytes/);
});

test('a reason stays text in a chat', () => {
  const text = 'ann@example.com: <!here> @channel [safe](http://a.example)\nforged';
  assert.equal(
    JSON.parse(toRequest({ ...DELIVERY, text }, [], 0).body).text,
    'ann@example.com: &lt;!here&gt; @\u200bchannel [safe]\u200b(http://a.example) forged',
  );
});
