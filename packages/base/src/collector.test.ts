import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryBudget } from '../../admission/src/memory-budget.ts';
import { utf8, utf8Text } from './bytes.ts';
import { ByteCollector } from './collector.ts';

test('the cost is that of the bytes, into however many pieces they are cut', () => {
  const collector = new ByteCollector(1_000_000);

  for (let i = 0; i < 300_000; i++) {
    collector.push(Uint8Array.of(i % 251));
  }
  assert.equal(collector.length, 300_000);
  assert.ok(collector.copied < 3 * 300_000, `${collector.copied} bytes were copied`);
  assert.ok(collector.bytes.every((byte, i) => byte === i % 251));
});

test('a lone piece is not copied, and not written to when another one follows', () => {
  const collector = new ByteCollector(100);
  const first = utf8('one');
  collector.push(first);
  assert.equal(collector.bytes.buffer, first.buffer);
  collector.push(utf8(' two'));
  assert.deepEqual([utf8Text(collector.bytes), utf8Text(first)], ['one two', 'one']);
});

test('what is dropped does not stay for the sake of a short rest', () => {
  const collector = new ByteCollector(1_000_000);
  for (let i = 0; i < 100; i++) collector.push(new Uint8Array(1000));
  collector.push(utf8('rest'));
  collector.drop(100_000);
  assert.equal(utf8Text(collector.bytes), 'rest');
  assert.equal(collector.bytes.buffer.byteLength, 4);
  collector.push(utf8('s'));
  assert.equal(utf8Text(collector.bytes), 'rests');
  collector.drop(5);
  assert.equal(collector.length, 0);
});

test('the budget knows of the buffer, not of what was announced, and gets all of it back', () => {
  const budget = new MemoryBudget(1_000_000);
  const share = budget.share({ address: '', connection: {} }, () => {});
  const collector = new ByteCollector(100_000, share);
  for (let i = 0; i < 90; i++) collector.push(new Uint8Array(1000));
  assert.equal(budget.used, 100_000, 'no more than can come');
  collector.drop(89_000);
  assert.equal(budget.used, 0, 'little is not counted');
  collector.clear();
  assert.equal(budget.used, 0);
});
