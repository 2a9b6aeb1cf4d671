/** `musterd ps` and `musterd restart`, and the Unix socket in `.muster/` through which they command `musterd up`. */
import { once } from 'node:events';
import { lstatSync, readdirSync, rmSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { orElse } from '@muster/base';
import {
  bool,
  duration,
  Failure,
  type FlagValues,
  resolveLane,
  START_FLAGS,
  string,
} from '@muster/cli/command-line';
import { listFolders } from '@muster/sdk/project';
import { Project } from '../client/project.ts';
import type { CommandBody } from '../process/command.ts';
import type { Restart } from './application.ts';

/** An `up` that has not answered after this long is stopped or hangs. */
const ANSWER_MS = 10_000;

/** One replica, as `ps` shows it. */
export type Row = Record<
  'service' | 'instance' | 'pid' | 'state' | 'restarts' | 'version' | 'lane' | 'address',
  string
>;
/** Without `restart`, a request only asks for the rows. */
export type Request = { readonly restart?: Restart & { readonly key: string } };
/** Each line of an answer has one of these members, and the last has `rows` or `error`. */
type Answer = { text?: string; rows?: Row[]; error?: string; exitCode?: number };

/** Opens the socket of this process, which only its user and root can use. */
export async function serveControl(
  handle: (request: Request, say: (text: string) => void) => Promise<Row[]>,
): Promise<Server> {
  const project = new Project();
  project.refuseLinks();
  project.prepare();
  const server = createServer((socket) => {
    const answer = (line: Answer) => void socket.write(`${JSON.stringify(line)}\n`);
    createInterface({ input: socket.on('error', () => {}) })
      .on('error', () => {})
      .once('line', async (line) => {
        try {
          answer({ rows: await handle(JSON.parse(line), (text) => answer({ text })) });
        } catch (error) {
          answer({ error: (error as Error).message, exitCode: (error as Failure).exitCode ?? 1 });
        }
        socket.end();
      });
  });
  // The path of a socket may have only about 100 bytes.
  const path = relative('', join(project.directory, `up-${process.pid}.sock`));
  rmSync(path, { force: true });
  const umask = process.umask(0o077);
  server.listen(path);
  process.umask(umask);
  await once(server, 'listening');
  return server;
}

/** Resolves with the rows, or with `undefined` if the process of the socket has gone. */
async function ask(path: string, request: Request): Promise<Row[] | undefined> {
  const socket = connect(path).setTimeout(request.restart ? 0 : ANSWER_MS);
  socket.on('timeout', () => socket.destroy(new Error('it does not answer. Was it suspended with Ctrl-Z?')));
  socket.write(`${JSON.stringify(request)}\n`);
  try {
    for await (const line of createInterface({ input: socket })) {
      const { text, rows, error, exitCode }: Answer = JSON.parse(line);
      if (rows) return rows;
      if (error) throw new Failure(error, exitCode);
      console.log(text);
    }
    throw new Error('it has ended');
  } catch (error) {
    if (error instanceof Failure) throw error;
    if (request.restart || (error as NodeJS.ErrnoException).code !== 'ECONNREFUSED')
      throw new Failure(`cannot command musterd up through ${path}: ${(error as Error).message}`);
    orElse(() => rmSync(path), undefined);
    return undefined;
  } finally {
    socket.destroy();
  }
}

/** Lists each `musterd up` that this user runs in the nearest folder that has any. */
export async function listRunning(): Promise<{ readonly path: string; readonly rows: Row[] }[]> {
  const isOwn = (path: string) =>
    orElse(() => [0, lstatSync(path).uid].includes(process.getuid?.() ?? 0), false);
  const found = [];
  for (const folder of listFolders(process.cwd()).map((at) => relative('', join(at, '.muster')))) {
    for (const path of orElse(() => readdirSync(folder), []).map((name) => join(folder, name))) {
      const rows = /\/up-\d+\.sock$/.test(path) && isOwn(path) && (await ask(path, {}));
      if (rows) found.push({ path, rows });
    }
    if (found.length > 0) break;
  }
  return found;
}

async function requireRunning(): ReturnType<typeof listRunning> {
  const found = await listRunning();
  if (found.length > 0) return found;
  throw new Failure(
    'you run no `musterd up` in this project. Only the user who has started one can command it, from its folder',
  );
}

/** Formats rows with their names as headings. A column without any value is left out. */
export function formatTable(rows: readonly Readonly<Record<string, string>>[]): string {
  const names = Object.keys(rows[0] ?? {}).filter((name) => rows.some((row) => row[name]));
  const lines = [
    names.map((name) => name.toUpperCase()),
    ...rows.map((row) => names.map((name) => row[name] || '-')),
  ];
  const widths = names.map((_, at) => Math.max(...lines.map((cells) => cells[at]?.length ?? 0)));
  return lines
    .map((cells) =>
      cells
        .map((cell, at) => cell.padEnd(widths[at] ?? 0))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}

export const PS: CommandBody = {
  arity: [0, 0],
  run: async () => console.log(formatTable((await requireRunning()).flatMap(({ rows }) => rows))),
};

const { steps, every, deadline } = START_FLAGS;
const RESTART_FLAGS = {
  timeout: duration('How long a new instance may take until it serves.', '1m'),
  lane: string('Restarts the copy in this lane, if several `musterd up` run the service.'),
  canary: bool("Move the calls to the file's new version in steps, and back if that does worse."),
  steps,
  every,
  deadline,
};

export const RESTART: CommandBody = {
  usage: 'SERVICE ...',
  arity: [1, Number.POSITIVE_INFINITY],
  description: `It reads the service from the file as that is now. For each replica it starts a new instance, waits until that serves, and
then drains an old one. If a new instance fails, the old ones stay, and the command fails with the program's last lines.`,
  examples: ['musterd restart cart', 'musterd restart cart --canary --steps 25,50 --every 30s'],
  flags: RESTART_FLAGS,
  async run({ args, flags }) {
    const { timeout, lane, canary, steps, every, deadline } = flags as FlagValues<typeof RESTART_FLAGS>;
    const [running, wanted] = [await requireRunning(), resolveLane(lane)];
    const rows = running.flatMap(({ path, rows }) => rows.map((row) => ({ ...row, path })));
    const how = {
      timeoutMs: timeout.ms,
      canary: canary ? { steps: steps.map(Number), every, deadline } : undefined,
    };
    for (const key of args) {
      const copies = rows.filter((row) => row.service === key && (!wanted || row.lane === wanted));
      // A service that is new in the file goes to the first `up`.
      const { path } = copies.find((row) => !row.lane) ?? copies[0] ?? (wanted ? {} : running[0]) ?? {};
      if (!path) throw new Failure(`${key} does not run in the lane ${lane}: \`musterd ps\` lists what runs`);
      await ask(path, { restart: { key, ...how } });
      console.log(`${key} is restarted`);
    }
  },
};
