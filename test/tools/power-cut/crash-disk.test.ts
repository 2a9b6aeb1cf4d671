/** The rules by which a power cut takes what was not synced: README.md. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { CrashDisk } from './crash-disk.ts';
import { type DiskOp, type NodeId, ROOT } from './recording.ts';
import { variants } from './variants.ts';

const FILE = 2;
const OTHER = 3;

/** Operations one after the other, each over before the next begins. */
class Script {
  readonly ops: DiskOp[] = [];

  #next(): { begin: number; end: number } {
    const begin = this.ops.length * 2;
    return { begin, end: begin + 1 };
  }
  link(name: string, moved: NodeId): this {
    this.ops.push({ ...this.#next(), kind: 'link', node: ROOT, name, moved });
    return this;
  }
  rename(from: string, name: string, moved: NodeId): this {
    this.ops.push({ ...this.#next(), kind: 'rename', node: ROOT, from, name, moved });
    return this;
  }
  write(node: NodeId, offset: number, text: string, durable = false): this {
    this.ops.push({ ...this.#next(), kind: 'write', node, offset, data: Buffer.from(text), durable });
    return this;
  }
  sync(node: NodeId): this {
    this.ops.push({ ...this.#next(), kind: 'sync', node });
    return this;
  }

  /** Every state that a cut at the end may leave: names and what is in them. */
  states(): Set<string> {
    const disk = new CrashDisk([ROOT]);
    disk.play(this.ops);
    const found = new Set<string>();
    for (const choice of variants(disk.volatile(), new Prng(1), () => false)) {
      const { files } = disk.state(choice);
      found.add(
        files.map(({ path, bytes }) => `${path}=${bytes.toString().replaceAll('\0', '.')}`).join(' '),
      );
    }
    return found;
  }
}

test('what was synced stays, what was not may be there or not, in any order', () => {
  const script = new Script().link('a', FILE).sync(ROOT).write(FILE, 0, 'one').sync(FILE);
  assert.deepEqual(script.states(), new Set(['a=one']));
  script.write(FILE, 0, 'two').write(FILE, 3, 'far');
  assert.deepEqual(
    script.states(),
    // Grown without its data, too.
    new Set(['a=one', 'a=two', 'a=twofar', 'a=onefar', 'a=two...']),
  );
});

test('a write to a file that is open for durable writes needs no sync, but its name does', () => {
  const script = new Script().link('a', FILE).write(FILE, 0, 'x', true);
  assert.deepEqual(script.states(), new Set(['', 'a=x']));
});

test('a rename happens or not: the old file or the new one, never none', () => {
  const script = new Script()
    .link('a', FILE)
    .write(FILE, 0, 'old', true)
    .link('b', OTHER)
    .write(OTHER, 0, 'new', true);
  script.sync(ROOT).rename('b', 'a', OTHER);
  assert.deepEqual(script.states(), new Set(['a=old b=new', 'a=new']));
});

test('a write of several sectors may be there in part', () => {
  const script = new Script().link('a', FILE).sync(ROOT).write(FILE, 0, 'x'.repeat(1024));
  const half = 'x'.repeat(512);
  for (const text of [`a=${half}`, `a=${'.'.repeat(512)}${half}`]) assert.ok(script.states().has(text));
});
