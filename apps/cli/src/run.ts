import { printableLines } from '@muster/base';
import { isRefusal, KvError } from '@muster/contract';
import { FieldError } from '@muster/services';
import {
  type ConnectSpec,
  connectTo,
  type EtcdClient,
  type FindLogin,
  readConnectSpec,
} from './client/connect.ts';
import { rootCommand } from './commands/root.ts';
import type { Flags } from './flags/flag.ts';
import { FORMATS, GLOBAL_FLAGS, type Globals, withEnvironment } from './flags/globals.ts';
import type { Verb, VerbCall, VerbGroup } from './parser/command.ts';
import { parseLine } from './parser/parse.ts';
import { isGroup } from './parser/tree.ts';
import { checkedFormat, printerFor } from './print/printer.ts';
import { badArgs, CommandFailure, Exit, errorText, isRefusedLogin } from './process/failure.ts';
import type { Io } from './process/io.ts';

const WITHOUT_TABLE = FORMATS.filter((format) => format !== 'table');

type Connect = (spec: ConnectSpec, globals: Globals, io: Io) => Promise<EtcdClient>;

/** Lets the program that embeds this client decide whether the default endpoints may be used. */
export type Guard = {
  /** Called before connecting. If it throws, the command fails. */
  readonly onOpen: () => void;
  /** Called for each connection, also a later one. It returns a reason if the connection must not be used. */
  readonly refusal: (url: string) => string | undefined;
};

type RunOptions = {
  /** The name by which the program was invoked. */
  readonly name: string;
  readonly argv: readonly string[];
  readonly io: Io;
  readonly signal: AbortSignal;
  readonly guard?: Guard | undefined;
  /** Replaces the credentials of the flags. They are read whenever they are used, so getters can follow a file. */
  readonly credentials?: ConnectSpec['credentials'];
  readonly findLogin?: FindLogin | undefined;
  /** Replaces the network connection in tests. */
  readonly connect?: Connect;
};

/** Runs one command line to its end, errors printed; resolves with the exit code. */
export async function run(options: RunOptions): Promise<number> {
  const { name, argv, io, signal, guard, credentials, findLogin, connect = connectTo } = options;
  const opened: Promise<Pick<EtcdClient, 'close'>>[] = [];
  const kept = <Client extends Pick<EtcdClient, 'close'>>(client: Promise<Client>) => {
    opened.push(client);
    return client;
  };
  let command = '';
  try {
    const parsed = parseLine<Verb>(rootCommand(name), GLOBAL_FLAGS, argv);
    command = parsed.path[0] ?? '';
    if (parsed.help || isGroup(parsed.command)) {
      const { describeCommand } = await import('./parser/help.ts');
      io.out(
        describeCommand([name, ...parsed.path].join(' '), parsed.command, listGlobalFlags(parsed.command)),
      );
      return Exit.SUCCESS;
    }
    const verb: Verb = parsed.command;
    const globals = withEnvironment(parsed.values, parsed.given, io.env, (text) =>
      io.err(`warning: ${text}\n`),
    );
    const format = checkedFormat(globals, listFormats(verb));
    const dial = (spec: ConnectSpec) => connect(spec, globals, io);
    // A password is asked for only once.
    let given: Promise<ConnectSpec> | undefined;
    const readSpec = async () => ({
      ...(await (given ??= readConnectSpec(globals, io, findLogin))),
      ...(guard && { refusal: guard.refusal }),
      ...(credentials && { credentials }),
    });
    const call: VerbCall = {
      flags: parsed.values,
      args: parsed.args,
      dashAt: parsed.dashAt,
      globals,
      io,
      signal,
      printer: printerFor(format, globals.hex, io),
      connect: (endpoints) => {
        guard?.onOpen();
        return kept(readSpec().then((spec) => dial({ ...spec, ...(endpoints && { endpoints }) })));
      },
      connectRegistry(namespace) {
        guard?.onOpen();
        const open = async () =>
          (await import('./client/registry.ts')).connectRegistry(await readSpec(), call, namespace);
        return kept(open());
      },
      async send(request) {
        const client = await call.connect();
        return request(client.api, client.options(signal));
      },
      spec: readSpec,
      dial: (spec) => kept(dial(spec)),
    };
    const view = await verb.run(call);
    if (view) await call.printer.print(view);
    return Exit.SUCCESS;
  } catch (error) {
    const status = report(error instanceof FieldError ? badArgs(error.message) : error, io, signal);
    // The other commands that speak gRPC print what etcdctl does, which scripts may compare.
    if (command === 'access') explainRefusal(error, io);
    return status && (findErrorExit(argv[0], error) ?? status);
  } finally {
    await Promise.allSettled(opened.map(async (client) => (await client).close()));
  }
}

function explainRefusal(error: unknown, io: Io): void {
  if (error instanceof KvError && isRefusal(error) && error.detail)
    io.err(`${printableLines(error.detail)}\n`);
}

/** Looks the verb up by its name, because the line may not have been parsed. A failure without a message is a result. */
function findErrorExit(name: string | undefined, error: unknown): number | undefined {
  const command = rootCommand('').children.find((child) => child.name === name);
  return command && !isGroup(command) && errorText(error) !== '' ? command.errorExit : undefined;
}

const listFormats = (verb: Verb) => verb.formats ?? WITHOUT_TABLE;

/** Returns the global flags, with --write-out limited to the command's formats. */
function listGlobalFlags(command: Verb | VerbGroup): Flags {
  if (isGroup(command)) return GLOBAL_FLAGS;
  return { ...GLOBAL_FLAGS, 'write-out': { ...GLOBAL_FLAGS['write-out'], choices: listFormats(command) } };
}

function report(error: unknown, io: Io, signal: AbortSignal): number {
  if (signal.aborted && !(error instanceof CommandFailure)) return Exit.SUCCESS;
  const text = errorText(error);
  if (text !== '') io.err(`Error: ${text}\n`);
  if (error instanceof CommandFailure) return error.exitCode;
  if (!(error instanceof KvError) && io.env.MUSTERCTL_DEBUG_STACK) io.err(`${(error as Error).stack}\n`);
  return isRefusedLogin(error) ? Exit.BAD_CONNECTION : Exit.ERROR;
}
