/** What of a log is refused at a start, and what is put up with. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks } from '@muster/base/testing';
import { append, close, entry, findFile, names, open, state } from '../testing/logs.ts';
import { MemoryFs } from '../testing/memory-fs.ts';
import { openWal } from './open.ts';
import { WalDamaged } from './reader.ts';
import { entryFrameBytes, FrameEncoder, HARD_STATE_FRAME_BYTES, ROUND_FRAME_BYTES } from './record.ts';
import { decodeSegmentHeader, headerCrc, SEGMENT_HEADER_BYTES } from './segment.ts';

const refused = (text: RegExp) => (error: Error) => error instanceof WalDamaged && text.test(error.message);

test('a log that was there and is gone is not begun anew: votes are gone with it', async (t) => {
  expectMarks(t, 'disk: log-is-gone');
  const fs = new MemoryFs();
  await assert.rejects(openWal('wal', { fs, mustExist: true }), refused(/is gone.*remove this member/s));
  assert.equal(fs.files.size, 0);
});

test('a segment that lost its last write is refused, for the next one continues it', async (t) => {
  expectMarks(t, 'disk: segment-does-not-continue-the-one-before');
  const fs = new MemoryFs();
  const { wal } = await open(fs);
  await append(wal, { hardState: state(1, 0), entries: [entry(1, 1, 3000)] });
  await append(wal, { entries: [entry(2, 1, 3000)] });
  await append(wal, { entries: [entry(3, 1, 3000)] });
  await close(wal);
  const [first, second] = names(fs) as [string, string];
  assert.ok(second, 'it went on in a second one');
  const written = ROUND_FRAME_BYTES + HARD_STATE_FRAME_BYTES + entryFrameBytes(entry(1, 1, 3000));
  findFile(fs, first).bytes.fill(0, SEGMENT_HEADER_BYTES + written);
  await assert.rejects(open(fs), refused(/does not continue the segment before/));
});

test('a record that is whole and cannot stand where it does is refused', async (t) => {
  expectMarks(t, 'disk: record-at-the-wrong-offset');
  const fs = new MemoryFs();
  await close((await open(fs)).wal);
  const { bytes } = findFile(fs, names(fs)[0] as string);
  const header = decodeSegmentHeader(bytes);
  assert.ok(typeof header !== 'string');
  const frames = new FrameEncoder();
  frames.begin(headerCrc(bytes));
  frames.round(header.salt, { offset: SEGMENT_HEADER_BYTES, number: 1 });
  frames.entry(entry(5, 1));
  bytes.set(frames.bytes(), SEGMENT_HEADER_BYTES);
  await assert.rejects(open(fs), refused(/entry 5 follows entry 0/));
});

test('the newest write is missed when the disk put it elsewhere, and not taken for torn', async (t) => {
  expectMarks(t, 'disk: write-at-the-wrong-offset');
  for (const elsewhere of [SEGMENT_HEADER_BYTES + ROUND_FRAME_BYTES, 4096]) {
    const fs = new MemoryFs();
    const { wal } = await open(fs);
    await append(wal, { hardState: state(1, 0), entries: [entry(1, 1, 300)] });
    const { bytes } = findFile(fs, names(fs)[0] as string);
    const before = Buffer.from(bytes);
    await append(wal, { entries: [entry(2, 1, 300)] });
    await close(wal);
    const at =
      SEGMENT_HEADER_BYTES + ROUND_FRAME_BYTES + HARD_STATE_FRAME_BYTES + entryFrameBytes(entry(1, 1, 300));
    const newest = Buffer.from(
      bytes.subarray(at, at + ROUND_FRAME_BYTES + entryFrameBytes(entry(2, 1, 300))),
    );
    bytes.set(before);
    bytes.set(newest, elsewhere);
    await assert.rejects(open(fs), refused(/misplaced writes/));
  }
});

test('a released segment that cannot be removed goes with the next release', async (t) => {
  expectMarks(t, 'disk: released-segment-not-removed');
  const fs = new MemoryFs();
  const { wal } = await open(fs);
  for (let i = 1; i <= 100; i++) await append(wal, { entries: [entry(i, 1, 200)] });
  const before = names(fs).length;
  const tried = Promise.withResolvers<void>();
  fs.onOperation = (operation) => {
    if (operation !== 'remove') return undefined;
    tried.resolve();
    return { code: 'EACCES' };
  };
  wal.release(90, 1);
  await append(wal, { entries: [entry(101, 1)] });
  await tried.promise;
  assert.equal(names(fs).length, before);
  fs.onOperation = undefined;
  wal.release(95, 1);
  await append(wal, { entries: [entry(102, 1)] });
  await close(wal);
  assert.equal(names(fs).length, 1);
  const { contents } = await open(fs);
  assert.deepEqual([contents.compactedIndex, contents.entries.at(-1)?.index], [95, 102]);
});

test('a segment whose first entry replaces what the one before held stands without that one', async (t) => {
  expectMarks(t, 'disk: replay-replaces-what-is-released');
  const fs = new MemoryFs();
  const { wal } = await open(fs);
  for (let i = 1; i <= 3; i++) await append(wal, { hardState: state(1, 0), entries: [entry(i, 1, 2400)] });
  assert.equal(names(fs).length, 1);
  await append(wal, { hardState: state(2, 0), entries: [entry(2, 2, 2400), entry(3, 2), entry(4, 2)] });
  assert.equal(names(fs).length, 2);
  wal.release(3, 2);
  await append(wal, { entries: [entry(5, 2)] });
  await close(wal);
  assert.equal(names(fs).length, 1);
  const { contents } = await open(fs);
  assert.deepEqual([contents.compactedIndex, contents.compactedTerm], [3, 2]);
  assert.deepEqual(contents.entries, [entry(4, 2), entry(5, 2)]);
});

test('of a torn write that replaces entries no beginning commits those that it replaces', async () => {
  const outcomes = new Set<string>();
  for (let torn = 0; torn < 300; torn++) {
    const fs = new MemoryFs();
    const { wal } = await open(fs);
    await append(wal, { hardState: state(1, 1), entries: [entry(1, 1), entry(2, 1), entry(3, 1)] });
    fs.onWrite = () => ({ code: 'EIO', written: torn });
    await append(wal, { hardState: state(2, 3), entries: [entry(2, 2), entry(3, 2)] }).catch(() => {});
    fs.onWrite = undefined;
    await close(wal);
    const { contents } = await open(fs);
    const { commit } = contents.hardState ?? { commit: 0 };
    const newest = contents.entries.findLast(({ index }) => index <= commit);
    outcomes.add(`${commit} of term ${newest?.term}`);
  }
  assert.deepEqual([...outcomes], ['1 of term 1', '3 of term 2']);
});

test('a log whose newest segment is missing is refused, wherever a crash interrupted its making', async (t) => {
  expectMarks(t, 'disk: newest-segment-missing');
  const fs = new MemoryFs();
  const { wal } = await open(fs);
  for (const i of [1, 2]) await append(wal, { hardState: state(1, 0), entries: [entry(i, 1, 3000)] });
  const crashes: MemoryFs[] = [];
  fs.onOperation = fs.onWrite = () => void crashes.push(fs.copy());
  await append(wal, { entries: [entry(3, 1, 3000)] });
  await close(wal);
  assert.ok(crashes.length > 3);
  for (const crashed of crashes) {
    const { wal, contents } = await open(crashed);
    await append(wal, { entries: [entry(contents.entries.length + 1, 1, 3000)] });
    await close(wal);
    crashed.files.delete(names(crashed).at(-1) as string);
    await assert.rejects(open(crashed), refused(/segment 2 is missing.*remove this member/s));
  }
});
