/**
 * What processes did to the files below one directory, in order: out of traces of their system calls. Whatever a trace
 * holds that could change such a file and is not understood ends in an error, never in a recording with a hole.
 */
import { closeSync, existsSync, openSync, statSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { NEVER, parseTrace, plainArgs, type Syscall, stringsOf } from './syscalls.ts';

/** A file or a directory, whatever its names are. */
export type NodeId = number;
/** The directory that is recorded; empty at the begin. */
export const ROOT: NodeId = 1;

type Timed = { readonly begin: number; readonly end: number; readonly node: NodeId };
export type WriteOp = Timed & {
  readonly kind: 'write';
  readonly offset: number;
  readonly data: Buffer;
  /** Durable when it ends: the descriptor has O_DSYNC or O_SYNC, and the call came back. */
  readonly durable: boolean;
};
export type TruncateOp = Timed & { readonly kind: 'truncate'; readonly size: number };
/** `node` is the directory. `moved` is what the name stands for. */
export type NameOp = Timed & {
  readonly kind: 'link' | 'unlink' | 'rename';
  readonly name: string;
  readonly moved: NodeId;
  /** Of a rename: the name it had. */
  readonly from?: string;
};
export type SyncOp = Timed & { readonly kind: 'sync' };
export type DiskOp = WriteOp | TruncateOp | NameOp | SyncOp;

/** Bytes that left by a socket. `stream` tells connections apart. */
export type Sent = { readonly position: number; readonly stream: number; readonly bytes: Buffer };

export type Recording = {
  /** By begin. */
  readonly ops: readonly DiskOp[];
  readonly sent: readonly Sent[];
  /** Names that nodes had at any time, the last one last. */
  readonly names: ReadonlyMap<NodeId, readonly string[]>;
  readonly directories: ReadonlySet<NodeId>;
  /** Where each process began. */
  readonly lives: readonly number[];
};

/** An open file: what descriptors share. */
type OpenFile = {
  readonly kind: 'node';
  readonly node: NodeId;
  readonly durable: boolean;
  readonly appends: boolean;
  position: number;
};
type Descriptor = OpenFile | { readonly kind: 'socket'; readonly stream: number };

/** Calls that put data into files by ways which are not followed. */
const NOT_FOLLOWED = new Set(['sendfile', 'copy_file_range', 'splice', 'pwritev2', 'fallocate', 'truncate']);
const NOT_FOLLOWED_NAMES = new Set([
  'link',
  'linkat',
  'symlink',
  'symlinkat',
  'renameat2',
  'openat2',
  'creat',
]);

/** Follows one process after another. What one of them left in the system's cache is there for the next, not durable. */
export class Recorder {
  readonly #root: string;
  readonly #directories = new Map<NodeId, Map<string, NodeId>>([[ROOT, new Map()]]);
  #nextNode = ROOT + 1;
  #nextStream = 1;
  readonly #open = new Map<number, Descriptor>();
  /** Where files are mapped to be read: [from, to). */
  #mappings: { readonly from: number; readonly to: number; readonly name: string }[] = [];
  readonly #ops: DiskOp[] = [];
  readonly #sent: Sent[] = [];
  readonly #names = new Map<NodeId, string[]>();
  readonly #lives: number[] = [];
  #position = 0;

  /** @param root absolute, and empty; nothing above or beside it is followed */
  constructor(root: string) {
    this.#root = root;
  }

  recording(): Recording {
    return {
      ops: this.#ops.toSorted((a, b) => a.begin - b.begin),
      sent: this.#sent.toSorted((a, b) => a.position - b.position),
      names: this.#names,
      directories: new Set(this.#directories.keys()),
      lives: this.#lives,
    };
  }

  /** The trace of a process that has just ended, before anything else touches the files. */
  add(trace: string): void {
    this.#lives.push(this.#position);
    const calls = parseTrace(trace, this.#position);
    const threads = threadsOf(calls);
    // A descriptor is free from the begin of its close on, and known at the end of its open.
    const moments = calls.flatMap((call) => [
      { at: call.begin, call, isEnd: false },
      { at: call.end, call, isEnd: true },
    ]);
    moments.sort((a, b) => a.at - b.at);
    for (const { at, call, isEnd } of moments) {
      if (at !== NEVER) this.#position = at + 1;
      if (!threads.has(call.thread)) this.#foreign(call);
      else if (!isEnd) this.#began(call);
      else if (call.end !== NEVER) this.#ended(call);
      else this.#cutShort({ ...call, end: this.#position++ });
    }
    this.#open.clear();
    this.#mappings = [];
  }

  /** Another process: it must leave our files alone. */
  #foreign({ name, args }: Syscall): void {
    if (!/^(open|creat|rename|unlink|mkdir|rmdir|link|symlink|truncate)/.test(name)) return;
    const inside = pathsOf(args).some((path) => this.#inside(path));
    if (inside && !(name.startsWith('open') && args.includes('O_RDONLY')))
      throw new Error(`another process changes our files: ${name}(${stringsOf(args)})`);
  }

  #began({ name, args }: Syscall): void {
    // Node has a ring for what it waits for, always; the one for files polls its queue.
    if (name === 'io_submit' || (name === 'io_uring_setup' && args.includes('IORING_SETUP_SQPOLL')))
      throw new Error(`${name}: what goes that way is not seen`);
    if (NOT_FOLLOWED_NAMES.has(name)) {
      if (pathsOf(args).some((path) => this.#inside(path))) throw new Error(`${name} is not followed`);
      return;
    }
    const first = Number.parseInt(args, 10);
    if (NOT_FOLLOWED.has(name) && (this.#open.get(first)?.kind === 'node' || name === 'truncate'))
      throw new Error(`${name} on a file that is followed`);
    if (name === 'close') this.#open.delete(first);
  }

  #ended(call: Syscall): void {
    const { name, args, result } = call;
    if (result === undefined || result < 0) return this.#failed(call);
    if (/^(write|writev|pwrite64|pwritev)$/.test(name) && this.#file(args)) this.#write(call, true);
    else if (/^(write|writev|sendto|sendmsg)$/.test(name)) this.#send(call);
    else if (name === 'open' || name === 'openat') this.#opened(call);
    else if (/^(dup|dup2|dup3|fcntl)$/.test(name)) this.#duplicated(call);
    else if (name === 'socket' || name.startsWith('accept'))
      this.#open.set(result, { kind: 'socket', stream: this.#nextStream++ });
    else if (name === 'lseek') this.#seek(call);
    else if (/^(fsync|fdatasync)$/.test(name)) this.#sync(call);
    else if (name === 'ftruncate') this.#truncate(call);
    else if (name.startsWith('rename')) this.#rename(call);
    else if (name.startsWith('unlink') || name === 'rmdir') this.#unlink(call);
    else if (name.startsWith('mkdir')) this.#makeDirectory(call);
    else if (/^(mmap|munmap|mprotect|mremap)$/.test(name)) this.#map(call);
  }

  #failed({ name, args }: Syscall): void {
    if (/^p?write/.test(name) && this.#file(args))
      throw new Error(`${name} to a file that is followed failed`);
  }

  /**
   * Killed within a call: the files themselves say what came of it. Of a write the system may have taken anything; here
   * it has always taken all, which is seen to now: it is what the next life can be misled by.
   */
  #cutShort(call: Syscall): void {
    const { name, args } = call;
    const file = this.#file(args);
    if (/^p?write/.test(name) && file) {
      const path = this.#pathOf(file.node);
      if (path === undefined) return;
      const descriptor = openSync(path, 'r+');
      writeSync(descriptor, dataOf(args), 0, undefined, this.#offsetOf(call, file));
      closeSync(descriptor);
      this.#write({ ...call, result: dataOf(args).length }, false);
    } else if (name === 'ftruncate' && file) {
      const path = this.#pathOf(file.node);
      if (path !== undefined && statSync(path).size === Number(plainArgs(args)[1])) this.#truncate(call);
    } else if (/^(open|rename|unlink|mkdir|rmdir)/.test(name)) this.#nameCutShort(call);
  }

  #nameCutShort(call: Syscall): void {
    const { name, args } = call;
    const [path] = pathsOf(args);
    if (path === undefined || !this.#inside(path)) return;
    const wasThere = this.#find(path).node !== undefined;
    const isThere = existsSync(path);
    if (name.startsWith('open')) {
      const emptied = wasThere && isThere && args.includes('O_TRUNC') && statSync(path).size === 0;
      if ((!wasThere && isThere) || emptied) this.#opened({ ...call, result: -1 });
    } else if (wasThere === isThere) return;
    else if (name.startsWith('rename')) this.#rename(call);
    else if (name.startsWith('mkdir')) this.#makeDirectory(call);
    else this.#unlink(call);
  }

  #inside(path: string): boolean {
    return path === this.#root || path.startsWith(`${this.#root}/`);
  }

  /** The node at an absolute path, or what is missing of it. */
  #find(path: string): { readonly node: NodeId | undefined; readonly parent: NodeId; readonly name: string } {
    if (path === this.#root) return { node: ROOT, parent: 0, name: '' };
    const parent = this.#find(dirname(path)).node;
    const entries = parent === undefined ? undefined : this.#directories.get(parent);
    if (parent === undefined || !entries) throw new Error(`${path}: its directory is not known`);
    const name = path.slice(path.lastIndexOf('/') + 1);
    return { node: entries.get(name), parent, name };
  }

  /** `undefined` when it has no name any more. */
  #pathOf(node: NodeId): string | undefined {
    if (node === ROOT) return this.#root;
    for (const [parent, entries] of this.#directories)
      for (const [name, child] of entries) {
        const above = child === node ? this.#pathOf(parent) : undefined;
        if (above !== undefined) return join(above, name);
      }
    return undefined;
  }

  #name({ begin, end }: Syscall, op: Omit<NameOp, 'begin' | 'end'>): void {
    this.#ops.push({ ...op, begin, end });
    const entries = this.#directories.get(op.node) as Map<string, NodeId>;
    if (op.kind === 'unlink') entries.delete(op.name);
    else {
      if (op.from !== undefined) entries.delete(op.from);
      entries.set(op.name, op.moved);
      this.#names.set(op.moved, [...(this.#names.get(op.moved) ?? []), op.name]);
    }
  }

  #opened(call: Syscall): void {
    const [path] = pathsOf(call.args);
    if (path === undefined || !this.#inside(path)) return;
    const found = this.#find(path);
    let { node } = found;
    if (node === undefined) {
      node = this.#nextNode++;
      this.#name(call, { kind: 'link', node: found.parent, name: found.name, moved: node });
    } else if (call.args.includes('O_TRUNC')) {
      const { begin, end } = call;
      this.#ops.push({ kind: 'truncate', node, size: 0, begin, end });
    }
    const durable = /O_D?SYNC/.test(call.args);
    const appends = call.args.includes('O_APPEND');
    this.#open.set(call.result as number, { kind: 'node', node, durable, appends, position: 0 });
  }

  #duplicated({ name, args, result }: Syscall): void {
    if (name === 'fcntl' && !args.includes('F_DUPFD')) return;
    const source = this.#open.get(Number.parseInt(args, 10));
    if (source) this.#open.set(result as number, source);
    else this.#open.delete(result as number);
  }

  #file(args: string): OpenFile | undefined {
    const descriptor = this.#open.get(Number.parseInt(args, 10));
    return descriptor?.kind === 'node' ? descriptor : undefined;
  }

  #seek({ args, result }: Syscall): void {
    const file = this.#file(args);
    if (file) file.position = result as number;
  }

  #write(call: Syscall, cameBack: boolean): void {
    const { args, result, begin, end } = call;
    const file = this.#file(args) as OpenFile;
    if (file.appends) throw new Error('writes that append are not followed');
    const data = dataOf(args).subarray(0, result);
    const offset = this.#offsetOf(call, file);
    if (!call.name.startsWith('p')) file.position += data.length;
    const durable = file.durable && cameBack;
    this.#ops.push({ kind: 'write', node: file.node, offset, data, durable, begin, end });
  }

  #offsetOf({ name, args }: Syscall, file: OpenFile): number {
    return name.startsWith('p') ? Number(plainArgs(args).at(-1)) : file.position;
  }

  /** It may have left as soon as the call began. */
  #send({ args, begin, result }: Syscall): void {
    const descriptor = this.#open.get(Number.parseInt(args, 10));
    if (descriptor?.kind !== 'socket') return;
    const bytes = dataOf(args).subarray(0, result);
    this.#sent.push({ position: begin, stream: descriptor.stream, bytes });
  }

  #sync({ args, begin, end }: Syscall): void {
    const file = this.#file(args);
    if (file) this.#ops.push({ kind: 'sync', node: file.node, begin, end });
  }

  #truncate({ args, begin, end }: Syscall): void {
    const file = this.#file(args);
    const size = Number(plainArgs(args)[1]);
    if (file) this.#ops.push({ kind: 'truncate', node: file.node, size, begin, end });
  }

  #rename(call: Syscall): void {
    const [from, to] = pathsOf(call.args) as [string, string];
    if (!this.#inside(from) && !this.#inside(to)) return;
    if (dirname(from) !== dirname(to)) throw new Error(`renamed to another directory: ${from} to ${to}`);
    const source = this.#find(from);
    if (source.node === undefined) throw new Error(`${from} was renamed and is not known`);
    const { name, parent } = this.#find(to);
    this.#name(call, { kind: 'rename', node: parent, name, from: source.name, moved: source.node });
  }

  #unlink(call: Syscall): void {
    const [path] = pathsOf(call.args);
    if (path === undefined || !this.#inside(path)) return;
    const { node, parent, name } = this.#find(path);
    if (node === undefined) throw new Error(`${path} was removed and is not known`);
    this.#name(call, { kind: 'unlink', node: parent, name, moved: node });
  }

  #makeDirectory(call: Syscall): void {
    const [path] = pathsOf(call.args);
    if (path === undefined || !this.#inside(path)) return;
    const { parent, name } = this.#find(path);
    const node = this.#nextNode++;
    this.#directories.set(node, new Map());
    this.#name(call, { kind: 'link', node: parent, name, moved: node });
  }

  /** A file may be read through a mapping, and a lock file written; data written that way would not be seen. */
  #map({ name, args, result }: Syscall): void {
    const plain = plainArgs(args);
    if (name === 'mmap') {
      const file = this.#open.get(Number(plain[4]));
      if (file?.kind !== 'node' || !plain[3]?.includes('MAP_SHARED')) return;
      const last = this.#names.get(file.node)?.at(-1) ?? '';
      if (isLockFile(last)) return;
      if (plain[2]?.includes('PROT_WRITE')) throw new Error(`${last} is mapped to be written`);
      this.#mappings.push({ from: result as number, to: (result as number) + Number(plain[1]), name: last });
      return;
    }
    const from = Number(plain[0]);
    const to = from + Number(plain[1]);
    const touched = this.#mappings.filter((mapping) => from < mapping.to && mapping.from < to);
    if (touched.length === 0) return;
    if (name === 'munmap') this.#mappings = this.#mappings.filter((mapping) => !touched.includes(mapping));
    else if (name === 'mremap' || plain[2]?.includes('PROT_WRITE'))
      throw new Error(`${touched[0]?.name} is mapped, and then ${name}(${args})`);
  }
}

/** The threads of the process that was started; what it starts itself are others. */
function threadsOf(calls: readonly Syscall[]): Set<number> {
  const threads = new Set<number>(calls.length > 0 ? [(calls[0] as Syscall).thread] : []);
  for (const { name, args, result } of calls)
    if (name.startsWith('clone') && args.includes('CLONE_THREAD') && result !== undefined)
      threads.add(result);
  return threads;
}

/** LMDB's table of readers and locks: shared memory, made anew by the first that opens it. */
export function isLockFile(name: string): boolean {
  return name.endsWith('.mdb-lock');
}

function dataOf(args: string): Buffer {
  return Buffer.concat(stringsOf(args));
}

/** Absolute paths among the arguments; others are of other processes' working directories. */
function pathsOf(args: string): string[] {
  return stringsOf(args)
    .map((bytes) => bytes.toString('utf8'))
    .filter((path) => path.startsWith('/'));
}
