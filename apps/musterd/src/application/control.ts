/** The Unix socket in `.muster/` through which other commands reach `musterd up`. Each side sends lines of JSON. */
import { once } from 'node:events';
import { lstatSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { orElse } from '@muster/base';
import { CommandFailure } from '@muster/cli/command-line';
import { listFolders } from '@muster/sdk/project';
import { Project } from '../client/project.ts';
import { convertToFailure } from '../supervisor/failure.ts';
import type { Application } from './application.ts';
import type { ControlAnswer } from './control-client.ts';
import { ControlClient } from './control-client.ts';
import { findFolderOfLink, findLogicalFolder, listAncestors, resolveLinks } from './release-link.ts';
import type { ReplicaRow } from './rows.ts';

/** An `up` that has not listed its programs after this long is suspended or hangs. */
const ANSWER_MS = 10_000;

/** An `up` behind a link has a second socket in this folder beside the link, where commands find it from any release. */
const BESIDE_LINK = '.muster-links';

/** The methods of `Application` that a command can call. */
const METHODS = [
  'list',
  'orderRestarts',
  'restart',
  'stop',
  'printLogs',
  'describe',
  'readConfigs',
  'describeCanary',
  'locate',
  'handOver',
] as const;
type Method = (typeof METHODS)[number];
type Params<M extends Method> = Parameters<Application[M]>[0];
type Result<M extends Method> = Awaited<ReturnType<Application[M]>>;

/** The first line that a command sends. */
type Request = { readonly method: Method; readonly params: never };

/** Opens the sockets of this process, which only its user and root can use. Returns the function that closes them. */
export async function serveControl(
  application: Application,
  warn: (text: string) => void,
): Promise<() => void> {
  const servers: Server[] = [];
  const project = new Project();
  const serveIn = async (directory: string, prepare: () => void) => {
    try {
      project.refuseLinks(directory);
      prepare();
      servers.push(await listen(application, directory));
    } catch (error) {
      warn(
        `commands such as ps and restart will not find this \`up\` by ${directory}: ${(error as Error).message}`,
      );
    }
  };

  await serveIn(project.directory, () => project.prepare());
  const folderOfLink = findFolderOfLink(application.locate());
  const beside = folderOfLink && join(folderOfLink, BESIDE_LINK);
  if (beside) await serveIn(beside, () => mkdirSync(beside, { recursive: true, mode: 0o700 }));
  return () => {
    for (const server of servers) server.close();
  };
}

async function listen(application: Application, directory: string): Promise<Server> {
  const server = createServer((socket) => {
    const requester = new ControlClient(socket.on('error', () => {}));
    const lines = createInterface({ input: socket }).on('error', () => {});
    lines.once('line', async (line) => {
      lines.once('line', () => (requester.hasFinished = true));
      requester.send(await answer(application, line, requester));
    });
  });

  // The path of a socket may have only about 100 bytes.
  const path = relative('', join(directory, `up-${process.pid}.sock`));
  rmSync(path, { force: true });
  const umask = process.umask(0o077);
  server.listen(path);
  process.umask(umask);
  await once(server, 'listening');
  return server;
}

async function answer(
  application: Application,
  line: string,
  requester: ControlClient,
): Promise<ControlAnswer> {
  try {
    const { method, params }: Request = JSON.parse(line);
    if (!METHODS.includes(method)) throw new CommandFailure(OTHER_RELEASE);
    return { result: (await application[method](params, requester)) ?? null };
  } catch (thrown) {
    const { message, exitCode = 1 } = convertToFailure(thrown as Error) as Partial<CommandFailure> & Error;
    return { error: { message, exitCode } };
  }
}

const OTHER_RELEASE =
  'this command and the running `musterd up` are of different releases: stop `up`, and start it again';

/** Calls a method of the `up` at `path`, and prints its output. Rejects with a `CommandFailure`. */
export async function ask<M extends Method>(path: string, method: M, params: Params<M>): Promise<Result<M>> {
  const socket = connect(path);
  try {
    return await askOn(socket, method, params);
  } finally {
    socket.destroy();
  }
}

/** Does the same on a connection that stays open. */
export async function askOn<M extends Method>(
  socket: Socket,
  method: M,
  params: Params<M>,
): Promise<Result<M>> {
  if (method === 'list')
    socket.setTimeout(ANSWER_MS, () =>
      socket.destroy(new Error('it does not answer. Was it suspended with Ctrl-Z?')),
    );
  socket.write(`${JSON.stringify({ method, params })}\n`);

  try {
    return (await readResult(socket)) as Result<M>;
  } catch (cause) {
    if (cause instanceof CommandFailure) throw cause;
    throw Object.assign(new CommandFailure(`cannot command musterd up: ${(cause as Error).message}`), {
      cause,
    });
  }
}

async function readResult(socket: Socket): Promise<unknown> {
  for await (const line of createInterface({ input: socket })) {
    const { output, result, error }: ControlAnswer = JSON.parse(line);
    if (result !== undefined) return result;
    if (error) throw new CommandFailure(error.message, error.exitCode);
    if (output === undefined) throw new CommandFailure(OTHER_RELEASE);
    if (!process.stdout.write(output, 'latin1')) await once(process.stdout, 'drain');
  }
  throw new Error('it has ended');
}

/** A running `musterd up`: the path of its socket, and its replicas. */
export type RunningUp = { readonly path: string; readonly rows: readonly ReplicaRow[] };

/** Lists each `musterd up` that this user runs in the nearest folder that has any. */
export async function listRunning(): Promise<RunningUp[]> {
  const folders = listFolders(process.cwd());
  for (const folder of folders) {
    const running = await listRunningIn(join(folder, '.muster'));
    if (running.length > 0) return running;
  }
  return listRunningBehindLinks(folders);
}

/** Lists each `up` that was started in another release, behind a link that now leads to one of `folders`. */
async function listRunningBehindLinks(folders: readonly string[]): Promise<RunningUp[]> {
  const above = [...listAncestors(process.cwd()), ...listAncestors(findLogicalFolder())];
  const found: RunningUp[] = [];
  for (const folder of new Set(above.flatMap((path) => resolveLinks(path) ?? []))) {
    for (const running of await listRunningIn(join(folder, BESIDE_LINK))) {
      const release = resolveLinks(await ask(running.path, 'locate', undefined));
      if (folder === process.cwd() || folders.includes(release ?? '')) found.push(running);
    }
  }
  return found;
}

async function listRunningIn(directory: string): Promise<RunningUp[]> {
  const names = orElse(() => readdirSync(directory), []).filter((name) => /^up-\d+\.sock$/.test(name));
  const paths = names.map((name) => relative('', join(directory, name)));
  const usable = process.getuid?.() === 0 ? paths : paths.filter(isOwn);
  const asked = await Promise.all(usable.map(askForRows));
  return asked.filter((running) => running !== undefined);
}

/** Whether this user runs the `up` of a socket. Root can also command that of any other user. */
export function isOwn(path: string): boolean {
  return orElse(() => lstatSync(path).uid === (process.getuid?.() ?? 0), false);
}

/** Removes the socket if its process has gone. */
async function askForRows(path: string): Promise<RunningUp | undefined> {
  try {
    return { path, rows: await ask(path, 'list', undefined) };
  } catch (error) {
    const code = ((error as Error).cause as NodeJS.ErrnoException | undefined)?.code;
    if (code !== 'ECONNREFUSED' && code !== 'ENOENT') throw error;
    orElse(() => rmSync(path), undefined);
    return undefined;
  }
}
