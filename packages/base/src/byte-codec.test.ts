import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteWriter } from './byte-codec.ts';

for (const pooling of [false, true]) {
  test(`a large record in many parts is not copied for each of them${pooling ? ', pooling' : ''}`, (t) => {
    const writer = new ByteWriter({ pooling });
    const part = new Uint8Array(1000).fill(7);
    let copied = 0;
    const { set } = Uint8Array.prototype;
    t.mock.method(Uint8Array.prototype, 'set', function (this: Uint8Array, from: Uint8Array, at?: number) {
      copied += from.length;
      set.call(this, from, at);
    });
    for (let i = 0; i < 1000; i++) writer.raw(part);
    t.mock.restoreAll();
    const record = writer.take();
    assert.ok(copied < 4_000_000, `${copied} bytes copied`);
    assert.equal(record.length, 1_000_000);
    assert.ok(record.every((byte) => byte === 7));
    assert.ok(record.buffer.byteLength <= 1_000_000, 'it holds no more than it needs');
    writer.u8(1);
    assert.deepEqual([...writer.take()], [1]);
  });
}
