import { printableLines } from '@muster/base';
import { ERRORS, KvError, listGrpcCodeNames } from '@muster/contract';

/** etcdctl's exit codes (docs/internals/etcd-behaviour.md#etcdctl). */
export const Exit = {
  SUCCESS: 0,
  ERROR: 1,
  BAD_CONNECTION: 2,
  INVALID_INPUT: 3,
  BAD_FEATURE: 4,
  INTERRUPTED: 5,
  /** Muster's own. */
  ROLLED_BACK: 6,
  BAD_ARGS: 128,
} as const;

/** Ends a command with a message and an exit code. `ctl` prints `Error: <message>`, unless the message is empty. */
export class CommandFailure extends Error {
  override readonly name = 'CommandFailure';
  readonly exitCode: number;

  constructor(message: string, exitCode: number = Exit.ERROR) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** Wrong arguments: exit code 128. */
export function badArgs(message: string): CommandFailure {
  return new CommandFailure(message, Exit.BAD_ARGS);
}

const PROBLEMS_SHOWN = 20;

/** An invalid file or folder: exit code 3. */
export function refuseFile(file: string, problems: readonly string[]): CommandFailure {
  const more = problems.length > PROBLEMS_SHOWN ? [`and ${problems.length - PROBLEMS_SHOWN} more`] : [];
  const lines = [
    `${file} is not valid, so nothing was written:`,
    ...problems.slice(0, PROBLEMS_SHOWN),
    ...more,
  ];
  return new CommandFailure(lines.join('\n  '), Exit.INVALID_INPUT);
}

const CODE_NAMES = listGrpcCodeNames();

/**
 * Formats an error as etcdctl does: just the text if etcd's client knows it, and otherwise with the gRPC code in front
 * (docs/internals/etcd-behaviour.md#errors).
 */
export function errorText(thrown: unknown): string {
  return printableLines(describeThrown(thrown));
}

function describeThrown(thrown: unknown): string {
  if (!(thrown instanceof KvError)) return thrown instanceof Error ? thrown.message : String(thrown);
  const known = thrown.message === ERRORS[thrown.code].text && !/^(auth|election): /.test(thrown.message);
  if (known && thrown.code !== 'INTERNAL') return thrown.message;
  const { grpc } = thrown.row;
  const text = thrown.message === ERRORS.INTERNAL.text ? (thrown.detail ?? thrown.message) : thrown.message;
  return `rpc error: code = ${CODE_NAMES[grpc] ?? grpc} desc = ${text}`;
}

export function onlyArg(args: readonly string[], otherwise: string): string {
  if (args.length !== 1) throw badArgs(otherwise);
  return args[0] as string;
}

/** Only Authenticate answers these: the client never got as far as the call. */
export function isRefusedLogin(error: unknown): boolean {
  return error instanceof KvError && (error.code === 'AUTH_FAILED' || error.code === 'AUTH_NO_PASSWORD_USER');
}
