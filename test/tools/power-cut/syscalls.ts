/** System calls out of what strace wrote (`-f -xx`), with the order in which they began and ended. */

export type Syscall = {
  readonly thread: number;
  readonly name: string;
  /** As strace prints them, strings in hexadecimal. */
  readonly args: string;
  /** `undefined` when it never returned. */
  readonly result: number | undefined;
  /** Positions in the stream; a call whose end is before another's begin was over when that one began. */
  readonly begin: number;
  readonly end: number;
};

/** The end of a call that had not come back when the process was killed. */
export const NEVER = Number.POSITIVE_INFINITY;

/** Longer than any write. */
const STRING_BYTES_MAX = 8 * 1024 * 1024;
/** What is traced: all that can change a file, or move a descriptor, or tell the world something. */
const TRACED: readonly string[] = [
  ...['open', 'openat', 'openat2', 'creat', 'close', 'close_range', 'dup', 'dup2', 'dup3', 'fcntl', 'lseek'],
  ...['write', 'pwrite64', 'writev', 'pwritev', 'pwritev2', 'sendfile', 'copy_file_range', 'splice'],
  ...['fsync', 'fdatasync', 'mmap', 'mprotect', 'mremap', 'munmap', 'ftruncate', 'truncate', 'fallocate'],
  ...['rename', 'renameat', 'renameat2', 'link', 'linkat', 'symlink', 'symlinkat', 'unlink', 'unlinkat'],
  ...['mkdir', 'mkdirat', 'rmdir', 'clone', 'clone3', 'fork', 'vfork'],
  ...['socket', 'accept', 'accept4', 'sendto', 'sendmsg'],
  ...['io_uring_setup', 'io_submit'],
];

/** Milliseconds for what waits for the disk, so that the log and the store are under way at a time on any machine. */
const SLOW_DISK = 'inject=fsync,fdatasync,pwrite64:delay_enter=2000';

/**
 * `strace` and its options, up to the program. The program is the child of whoever starts this, and its standard error
 * closes when the trace is whole.
 */
export function straceTo(path: string): string[] {
  const calls = `trace=${TRACED.map((name) => `?${name}`).join(',')}`;
  const options = ['-D', '-f', '--seccomp-bpf', '-xx', '-s', String(STRING_BYTES_MAX)];
  return ['strace', ...options, '-e', calls, '-e', SLOW_DISK, '-o', path];
}

const UNFINISHED = ' <unfinished ...>';
const RETURNED = /^([\s\S]*)\)\s+= (-?\d+|0x[0-9a-f]+|\?)[^)]*(?:\([^()]*\))?$/;
const RESUMED = /^<\.\.\. (\w+) resumed>/;

/**
 * Positions begin at `from`.
 *
 * @throws Error on a line that is not understood: a call that goes unseen would make the recording worth nothing
 */
export function parseTrace(text: string, from = 0): Syscall[] {
  const calls: Syscall[] = [];
  const open = new Map<number, { name: string; args: string; begin: number }>();
  let position = from;
  for (const line of lines(text)) {
    const space = line.indexOf(' ');
    const thread = Number(line.slice(0, space));
    const rest = line.slice(space).trimStart();
    position += 2;
    if (rest.startsWith('+++') || rest.startsWith('---')) continue;
    const resumed = RESUMED.exec(rest);
    const begun = resumed ? open.get(thread) : undefined;
    if (resumed && begun?.name !== resumed[1]) throw new Error(`resumed, but not begun: ${shown(line)}`);
    const bracket = rest.indexOf('(');
    const name = begun?.name ?? rest.slice(0, bracket);
    const body = (begun?.args ?? '') + (resumed ? rest.slice(resumed[0].length) : rest.slice(bracket + 1));
    const begin = begun?.begin ?? position;
    open.delete(thread);
    if (body.endsWith(UNFINISHED)) {
      open.set(thread, { name, args: body.slice(0, -UNFINISHED.length), begin });
      continue;
    }
    const returned = RETURNED.exec(body);
    if (!returned) throw new Error(`not a system call: ${shown(line)}`);
    const [, args, result] = returned as unknown as [string, string, string];
    const isOver = result !== '?';
    calls.push({
      thread,
      name,
      args,
      result: isOver ? Number(result) : undefined,
      begin,
      end: isOver ? position + 1 : NEVER,
    });
  }
  for (const [thread, { name, args, begin }] of open)
    calls.push({ thread, name, args, result: undefined, begin, end: NEVER });
  return calls.sort((a, b) => a.begin - b.begin);
}

function* lines(text: string): Generator<string> {
  for (let at = 0; at < text.length;) {
    const end = text.indexOf('\n', at);
    // A process that is killed may leave half a line.
    if (end < 0) return;
    if (end > at) yield text.slice(at, end);
    at = end + 1;
  }
}

function shown(line: string): string {
  return line.length > 200 ? `${line.slice(0, 200)}…` : line;
}

/** The strings among the arguments. Throws when one was cut short. */
export function stringsOf(args: string): Buffer[] {
  const found: Buffer[] = [];
  for (let at = args.indexOf('"'); at >= 0; at = args.indexOf('"', at + 1)) {
    const end = args.indexOf('"', at + 1);
    if (args.startsWith('...', end + 1)) throw new Error(`strace cut a string short: ${shown(args)}`);
    found.push(Buffer.from(args.slice(at + 1, end).replaceAll('\\x', ''), 'hex'));
    at = end;
  }
  return found;
}

/** The arguments outside of strings and structures, as text: `7`, `O_RDWR|O_CREAT`. */
export function plainArgs(args: string): string[] {
  return args
    .replace(/"[^"]*"/g, '""')
    .replace(/\[.*\]/g, '[]')
    .split(', ');
}
