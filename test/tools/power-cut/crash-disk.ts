/**
 * What a disk may hold when the power goes at a moment of a recording: what was synced, and of what came later any part.
 * The rules and their sources are in README.md.
 */
import { createHash } from 'node:crypto';
import { assert } from '@muster/base';
import {
  type DiskOp,
  type NameOp,
  type NodeId,
  type Recording,
  ROOT,
  type SyncOp,
  type TruncateOp,
  type WriteOp,
} from './recording.ts';

export const SECTOR_BYTES = 512;

/** An operation that the cut may undo, wholly or, of a write, in part. */
export type Unit = {
  readonly id: number;
  readonly op: WriteOp | TruncateOp | NameOp;
  ended: boolean;
  durable: boolean;
};

/** How much of a unit the disk has. */
export type Part =
  | 'none'
  | 'all'
  /** The file has grown to where the write ends, and there are zeros. */
  | 'size'
  /** So many bytes of a write. */
  | { readonly bytes: number }
  /** By the sectors of the file that the write touches, in order. */
  | { readonly sectors: readonly boolean[] };

/** The part of each unit; what is not in it is not on the disk. */
export type Choice = ReadonlyMap<Unit, Part>;

type StateFile = { readonly path: string; readonly bytes: Buffer; readonly hash: string };
export type DiskState = {
  /** Parents before what is in them. */
  readonly directories: readonly string[];
  readonly files: readonly StateFile[];
  /** Equal for states that a restart cannot tell apart. */
  readonly key: string;
};

/** Names whose content nobody reads after a restart. */
const UNREAD = /(\.spare|\.part|\.tmp|-lock|\/LOCK|\/install\.mdb)$/;
/** Contents kept for states that differ elsewhere. */
const CACHED_MAX = 400;

type FileNode = { base: Buffer; version: number; units: Unit[] };
type DirectoryNode = { base: Map<string, NodeId>; version: number; units: Unit[] };

export class CrashDisk {
  readonly #files = new Map<NodeId, FileNode>();
  readonly #directories = new Map<NodeId, DirectoryNode>();
  readonly #byOp = new Map<DiskOp, Unit>();
  /** Units that each sync under way will have made durable. */
  readonly #covered = new Map<SyncOp, readonly Unit[]>();
  readonly #contents = new Map<string, { readonly bytes: Buffer; readonly hash: string }>();
  #nextUnit = 1;

  constructor(directories: Iterable<NodeId>) {
    for (const node of directories) this.#directories.set(node, { base: new Map(), version: 0, units: [] });
  }

  #file(node: NodeId): FileNode {
    let file = this.#files.get(node);
    if (!file) {
      file = { base: Buffer.alloc(0), version: 0, units: [] };
      this.#files.set(node, file);
    }
    return file;
  }

  begin(op: DiskOp): void {
    if (op.kind === 'sync') {
      this.#covered.set(
        op,
        this.#unitsOf(op.node).filter((unit) => unit.ended),
      );
      return;
    }
    const unit: Unit = { id: this.#nextUnit++, op, ended: false, durable: false };
    this.#byOp.set(op, unit);
    const units = this.#unitsOf(op.node);
    if (op.kind === 'write') assertAlone(op, units);
    units.push(unit);
  }

  end(op: DiskOp): void {
    if (op.kind === 'sync') {
      for (const unit of this.#covered.get(op) ?? []) unit.durable = true;
      this.#covered.delete(op);
    } else {
      const unit = this.#byOp.get(op);
      assert(unit, 'an operation ended that did not begin');
      this.#byOp.delete(op);
      unit.ended = true;
      if (op.kind === 'write' && op.durable) unit.durable = true;
    }
    this.#settle(op.node);
  }

  /** All of them, from the first begin to the last end. */
  play(ops: readonly DiskOp[]): void {
    for (const { op, isEnd } of momentsOf(ops)) {
      if (isEnd) this.end(op);
      else this.begin(op);
    }
  }

  /** What is not durable, in the order in which it began. */
  volatile(): Unit[] {
    const nodes = [...this.#files.values(), ...this.#directories.values()];
    const units = nodes.flatMap((node) => node.units.filter((unit) => !unit.durable));
    return units.sort((a, b) => a.id - b.id);
  }

  #unitsOf(node: NodeId): Unit[] {
    return (this.#directories.get(node) ?? this.#file(node)).units;
  }

  /** What is durable, with nothing volatile before it, becomes the base. */
  #settle(node: NodeId): void {
    const directory = this.#directories.get(node);
    const holder = directory ?? this.#file(node);
    while (holder.units[0]?.durable) {
      const { op } = holder.units.shift() as Unit;
      holder.version++;
      if (directory) applyName(directory.base, op as NameOp);
      else (holder as FileNode).base = applied((holder as FileNode).base, op as WriteOp | TruncateOp, 'all');
    }
  }

  state(choice: Choice): DiskState {
    const directories: string[] = [];
    const files: StateFile[] = [];
    const visit = (node: NodeId, path: string): void => {
      const directory = this.#directories.get(node);
      if (!directory) {
        files.push({ path, ...this.#content(node, choice) });
        return;
      }
      if (path !== '') directories.push(path);
      const entries = new Map(directory.base);
      for (const unit of directory.units) if (isThere(unit, choice)) applyName(entries, unit.op as NameOp);
      for (const [name, child] of [...entries].sort()) visit(child, path === '' ? name : `${path}/${name}`);
    };
    visit(ROOT, '');
    const hash = createHash('sha1');
    for (const path of directories) hash.update(`${path}/\n`);
    for (const file of files) hash.update(`${file.path} ${UNREAD.test(file.path) ? '' : file.hash}\n`);
    return { directories, files, key: hash.digest('base64') };
  }

  #content(node: NodeId, choice: Choice): { readonly bytes: Buffer; readonly hash: string } {
    const file = this.#file(node);
    const parts = file.units.map((unit): Part => (unit.durable ? 'all' : (choice.get(unit) ?? 'none')));
    const name = `${node}@${file.version} ${file.units.map((u, i) => `${u.id}${partText(parts[i] as Part)}`)}`;
    const cached = this.#contents.get(name);
    if (cached) return cached;
    let bytes = file.base;
    for (const [i, unit] of file.units.entries())
      bytes = applied(bytes, unit.op as WriteOp | TruncateOp, parts[i] as Part);
    const content = { bytes, hash: createHash('sha1').update(bytes).digest('base64') };
    if (this.#contents.size >= CACHED_MAX) this.#contents.clear();
    this.#contents.set(name, content);
    return content;
  }
}

/** True when the end of the operation makes something durable. */
export function secures(op: DiskOp): boolean {
  return op.kind === 'sync' || (op.kind === 'write' && op.durable);
}

/** Begins and ends of operations in their order. */
export function momentsOf(ops: readonly DiskOp[]): { op: DiskOp; isEnd: boolean; at: number }[] {
  const moments = ops.flatMap((op) => [
    { op, isEnd: false, at: op.begin },
    { op, isEnd: true, at: op.end },
  ]);
  return moments.sort((a, b) => a.at - b.at);
}

/** What a recording comes to when nothing is lost. */
export function playedOut({ ops, directories }: Recording): DiskState {
  const disk = new CrashDisk(directories);
  disk.play(ops);
  return disk.state(new Map(disk.volatile().map((unit) => [unit, 'all'])));
}

/** Two writes to one place at a time have no order, and the recording no meaning. */
function assertAlone(op: WriteOp, units: readonly Unit[]): void {
  for (const { op: other, ended } of units) {
    if (ended || other.kind !== 'write') continue;
    const apart = op.offset >= other.offset + other.data.length || other.offset >= op.offset + op.data.length;
    assert(apart, () => `two writes at once at ${op.offset} and ${other.offset}`);
  }
}

function isThere(unit: Unit, choice: Choice): boolean {
  return unit.durable || choice.get(unit) === 'all';
}

function applyName(entries: Map<string, NodeId>, op: NameOp): void {
  if (op.kind === 'unlink') {
    if (entries.get(op.name) === op.moved) entries.delete(op.name);
    return;
  }
  if (op.from !== undefined && entries.get(op.from) === op.moved) entries.delete(op.from);
  entries.set(op.name, op.moved);
}

/** Sectors of the file that a write touches. */
export function sectorsOf({ offset, data }: WriteOp): number {
  return Math.ceil((offset + data.length) / SECTOR_BYTES) - Math.floor(offset / SECTOR_BYTES);
}

function applied(bytes: Buffer, op: WriteOp | TruncateOp, part: Part): Buffer {
  if (part === 'none') return bytes;
  if (op.kind === 'truncate') return grown(bytes.subarray(0, op.size), op.size, true);
  const end = op.offset + op.data.length;
  if (part === 'size') return grown(bytes, end, false);
  if (part === 'all') return pasted(bytes, op.data, op.offset);
  if ('bytes' in part)
    return part.bytes === 0 ? bytes : pasted(bytes, op.data.subarray(0, part.bytes), op.offset);
  let result = bytes;
  const first = Math.floor(op.offset / SECTOR_BYTES);
  for (const [i, there] of part.sectors.entries()) {
    if (!there) continue;
    const from = Math.max((first + i) * SECTOR_BYTES, op.offset);
    const to = Math.min((first + i + 1) * SECTOR_BYTES, end);
    result = pasted(result, op.data.subarray(from - op.offset, to - op.offset), from);
  }
  return result;
}

function pasted(bytes: Buffer, data: Buffer, offset: number): Buffer {
  const result = grown(bytes, offset + data.length, true);
  result.set(data, offset);
  return result;
}

/** At least `size` bytes long, the rest zeros. */
function grown(bytes: Buffer, size: number, copy: boolean): Buffer {
  if (bytes.length >= size && !copy) return bytes;
  const result = Buffer.alloc(Math.max(bytes.length, size));
  bytes.copy(result);
  return result;
}

/** In one word. */
export function partText(part: Part): string {
  if (typeof part === 'string') return `:${part}`;
  if ('bytes' in part) return `:${part.bytes}b`;
  return `:${part.sectors.map((there) => (there ? '1' : '0')).join('')}`;
}
