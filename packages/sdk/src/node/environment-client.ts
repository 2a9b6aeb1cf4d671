/** The core client, with the registry, the login and the certificates that the environment and the project name. */
import { hostname } from 'node:os';
import { basename } from 'node:path';
import { checkValues, REGISTRATION_FIELDS, readVariables } from '@muster/services';
import type { ConnectOptions } from '../client.ts';
import { type CoreClient, createCoreClient } from './core-client.ts';
import { createTlsReader, readAuth, type Tls } from './process/environment.ts';
import { findRegistry } from './process/project.ts';
import { validate } from './registration/validation.ts';
import { createCommandTransport } from './transport/command-transport.ts';
import type { CreateTransport } from './transport/undici-transport.ts';

/** The longest client name that a member accepts, in characters. */
const CLIENT_NAME_MAX = 200;

export type CoreOptions = ConnectOptions & { readonly tls?: Tls };

type EnvironmentClient = {
  readonly core: CoreClient;
  /** Returns the registry's authority and the client's certificate, as their files have them now. */
  readonly tls: () => Tls;
};

/** With `endpoints` it reads no variable, so that a password never goes to an unintended server. */
export function connectCore(options: CoreOptions, createTransport: CreateTransport): EnvironmentClient {
  const isNamed = options.endpoints !== undefined;
  const env = isNamed ? {} : process.env;
  const registry = isNamed ? undefined : findRegistry(env);
  const auth = options.auth ?? readAuth(env);
  const tls = options.tls ? () => options.tls as Tls : createTlsReader(env);
  const completed = { clientName: programName(), ...options, ...(auth && { auth }) };
  return { core: createCoreClient(completed, createTransport, tls, registry), tls };
}

/** Works like `connect`, for a short command that needs no calls by name, locks or hooks of the process. It is not published. */
export function connectCommand(given: CoreOptions): CoreClient['client'] {
  const { zone, lane, reportTraffic, ...options } = withLocation<CoreOptions & Record<string, unknown>>(
    given,
  );
  return connectCore(options, createCommandTransport).core.client;
}

/** Adds the `namespace` and the `zone` of a client from their variables. Throws `BAD_REQUEST` for a bad value. */
export function withLocation<T extends Record<string, unknown>>(options: T): T {
  const { namespace, zone, lane, permanent } = REGISTRATION_FIELDS;
  const fields = {
    namespace,
    zone,
    lane,
    reportTraffic: { ...permanent, flag: 'report-traffic' },
    allowCleartextPassword: { ...permanent, flag: 'allow-cleartext-password' },
  };
  validate(() => checkValues(fields, options));
  return { ...options, ...validate(() => readVariables(fields, process.env, options)) };
}

/** Returns a name by which a person can find this process from a drain report. */
export function programName(): string {
  const program = basename(process.argv[1] ?? process.execPath);
  return `${program} on ${hostname()}, process ${process.pid}`.slice(-CLIENT_NAME_MAX);
}
