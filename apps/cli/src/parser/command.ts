import type { EtcdApi, EtcdCallOptions } from '@muster/kv';
import type { ConnectSpec, EtcdClient } from '../client/connect.ts';
import type { RegistryClient } from '../client/registry.ts';
import type { Flags } from '../flags/flag.ts';
import type { Format, Globals } from '../flags/globals.ts';
import type { Printer, PrintView } from '../print/printer.ts';
import type { Io } from '../process/io.ts';
import type { CliCommand, CommandGroup, Invocation } from './tree.ts';

/** What `ctl` gives to each of its commands, besides the command line. */
type Context = {
  /** The values of the flags that all commands share. */
  readonly globals: Globals;
  /** The standard streams and the environment. */
  readonly io: Io;
  /** Aborts at SIGINT and SIGTERM. */
  readonly signal: AbortSignal;
  /** Prints a view in the format of --write-out. */
  readonly printer: Printer;
  /** Connects to the endpoints of the flags, or to those given. Closed when the command ends. */
  connect(endpoints?: readonly string[]): Promise<EtcdClient>;
  /** Connects to the endpoints of the flags, and makes one call within --command-timeout. */
  send<T>(call: (api: EtcdApi, options: EtcdCallOptions) => Promise<T>): Promise<T>;
  /** Returns a client of the SDK for the endpoints of the flags, and for a namespace. Closed when the command ends. */
  connectRegistry(namespace?: string): Promise<RegistryClient>;
  /** Returns the endpoints, certificates and login that the flags name. */
  spec(): Promise<ConnectSpec>;
  /** Connects to another cluster; closed with the rest. */
  dial(spec: ConnectSpec): Promise<EtcdClient>;
};

/** What a running verb is given. */
export type VerbCall<F extends Flags = Flags> = Invocation<F> & Context;

/** A view that a verb returns is printed. */
// biome-ignore lint/suspicious/noConfusingVoidType: a verb that prints by itself returns nothing
type Result = Promise<PrintView | void>;

/** The code of a verb. */
export type RunVerb<F extends Flags = Record<never, never>> = (call: VerbCall<F>) => Result;

/** A command of `ctl`. One with much code, or with large dependencies, imports them when it runs. */
export type Verb<F extends Flags = Flags> = CliCommand<F, Context, Result> & {
  /** The supported output formats. The default is all except `table`. */
  readonly formats?: readonly Format[];
  /** The exit code of every error, for a verb at the top whose exit code 1 is a result, as with diff and grep. */
  readonly errorExit?: number;
};

export type VerbGroup = CommandGroup<Verb>;

/** Type-checks a verb's code against its flags, then erases their type. */
export function verb<F extends Flags = Record<never, never>>(
  definition: Verb<F> & { run: RunVerb<F> },
): Verb {
  return definition as unknown as Verb;
}
