import type { Event, WatchHandle, WatchRequest } from '@muster/kv';
import type { EtcdClient } from '../../client/connect.ts';
import { parseKeyRange } from '../../client/key-range.ts';
import { watchMessages } from '../../client/watch-iterator.ts';
import type { FlagValues } from '../../flags/flag.ts';
import { callTimeoutMs } from '../../flags/globals.ts';
import type { RunVerb, VerbCall } from '../../parser/command.ts';
import { parseLine } from '../../parser/parse.ts';
import { goQuote } from '../../print/go-text.ts';
import { canceledWatchText, watchView } from '../../print/kv-views.ts';
import { runProgram } from '../../process/child.ts';
import { badArgs, CommandFailure, Exit, errorText } from '../../process/failure.ts';
import { readLines } from '../../process/io.ts';
import { WATCH_FLAGS } from './flags.ts';
import { splitWords } from './txn-parser.ts';

type WatchCall = VerbCall<typeof WATCH_FLAGS>;
type WatchFlags = FlagValues<typeof WATCH_FLAGS>;
type Program = readonly [string, ...string[]] | undefined;
type WatchArguments = { readonly request: WatchRequest; readonly program: Program };

export const watch: RunVerb<typeof WATCH_FLAGS> = async (call) => {
  if (call.flags.interactive) return interactive(call);
  const wanted = parseWatchArguments(call.args, call.dashAt, call.flags, call.io.env);
  await follow(call, await connectOrWarn(call), wanted);
};

/** A watch waits for its cluster however long that takes, and would meanwhile look like one that has no events. */
async function connectOrWarn(call: WatchCall): Promise<EtcdClient> {
  const client = await call.connect();
  const warn = (): void => {
    const outage = client.describeOutage();
    if (outage !== undefined) call.io.err(`Warning: ${outage}; the watch begins when there is one\n`);
  };
  setTimeout(warn, callTimeoutMs(call.globals['dial-timeout'])).unref();
  return client;
}

/** Takes key and range end from the arguments before `--` or from the environment, and the program from the rest. */
function parseWatchArguments(
  args: readonly string[],
  dashAt: number | undefined,
  flags: WatchFlags,
  env: Readonly<Record<string, string | undefined>>,
): WatchArguments {
  const fromEnv = [env.ETCDCTL_WATCH_KEY, env.ETCDCTL_WATCH_RANGE_END].filter((text) => text);
  let words = dashAt === undefined ? args : args.slice(0, dashAt);
  if (words.length === 0) words = fromEnv as string[];
  const program = dashAt === undefined ? [] : args.slice(dashAt);
  if (words.length === 0 || words.length > 2) throw badArgs('bad number of arguments');
  if (dashAt !== undefined && program.length === 0) {
    throw badArgs('empty command: expected the program to run after --');
  }
  const request: WatchRequest = {
    ...parseKeyRange(words, { prefix: flags.prefix, 'from-key': false }),
    ...(flags.rev > 0 && { startRevision: flags.rev }),
    ...(flags['prev-kv'] && { prevKv: true }),
    ...(flags['progress-notify'] && { progressNotify: true }),
  };
  return { request, program: program.length === 0 ? undefined : (program as unknown as Program) };
}

/** Without a leader, a watch on a partitioned member would just stay silent. */
const LED = { requireLeader: 'lasting' } as const;

/** Prints until the server cancels or the command is stopped. */
async function follow(
  call: WatchCall,
  client: EtcdClient,
  { request, program }: WatchArguments,
  started?: (handle: WatchHandle) => void,
): Promise<void> {
  for await (const message of watchMessages(client.api, request, call.signal, LED, started)) {
    if (message.type === 'canceled') {
      call.io.err(`watch was canceled (${canceledWatchText(message)})\n`);
      throw new CommandFailure('watch is canceled by the server', Exit.INTERRUPTED);
    }
    if (message.type === 'progress') await call.printer.print(watchView(message.header, []));
    if (message.type !== 'events') continue;
    const { events, headerRevision } = message.batch;
    const header = { ...message.header, revision: headerRevision };
    await call.printer.print(watchView(header, events));
    if (program) for (const event of events) await runFor(program, event, headerRevision);
  }
}

async function runFor(program: NonNullable<Program>, event: Event, revision: number): Promise<void> {
  await runProgram(program, {
    ETCD_WATCH_REVISION: String(revision),
    ETCD_WATCH_EVENT_TYPE: goQuote(event.type === 'put' ? 'PUT' : 'DELETE'),
    ETCD_WATCH_KEY: goQuote(event.kv.key),
    ETCD_WATCH_VALUE: goQuote(event.kv.value),
  }).catch((error: unknown) => {
    throw new CommandFailure(`command ${goQuote(program.join(' '))} error (${errorText(error)})`);
  });
}

/** All interactive watches share one connection. An invalid line is reported and skipped. */
async function interactive(call: WatchCall): Promise<void> {
  const client = await connectOrWarn(call);
  const handles: WatchHandle[] = [];
  const running: Promise<void>[] = [];
  let failed: unknown;
  const stop = new AbortController();
  const signal = AbortSignal.any([call.signal, stop.signal]);
  for await (const line of readLines(call.io.stdin, signal)) {
    const words = splitWords(line) ?? [];
    if (words[0] === 'progress' && words.length === 1) {
      for (const handle of handles) handle.requestProgress();
      continue;
    }
    const wanted = parseWatchLine(call, words);
    if (!wanted) continue;
    const following = follow({ ...call, signal }, client, wanted, (handle) => handles.push(handle));
    running.push(
      following.catch((error: unknown) => {
        failed ??= error;
        stop.abort();
      }),
    );
  }
  stop.abort();
  await Promise.all(running);
  if (failed !== undefined) throw failed;
  if (call.signal.aborted) return;
  throw new CommandFailure('Error reading watch request line: EOF', Exit.INVALID_INPUT);
}

function parseWatchLine(call: WatchCall, words: readonly string[]): WatchArguments | undefined {
  try {
    if (words.length === 0) throw badArgs('watch and progress supported');
    if (words[0] !== 'watch') throw badArgs('only support watch');
    if (words.length < 2) throw badArgs('command type or key is not provided');
    const { args, dashAt, values } = parseLine({ name: 'watch', summary: '' }, WATCH_FLAGS, words.slice(1));
    return parseWatchArguments(args, dashAt, values as WatchFlags, call.io.env);
  } catch (error) {
    call.io.err(`Invalid command ${words.join(' ')} (${errorText(error).split('\n')[0] as string})\n`);
    return undefined;
  }
}
