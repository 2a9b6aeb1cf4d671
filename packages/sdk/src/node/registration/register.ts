import { withBrackets } from '@muster/base';
import { qualifyName } from '@muster/calls';
import { parseUrlPort } from '@muster/contract';
import { checkValues, INSTANCE_FIELDS, toConfirmedName } from '@muster/services';
import type { Logger } from '../../core/events.ts';
import { WAIT_WARN_MS } from '../../core/limits.ts';
import type {
  RegisterOptions as CommonOptions,
  Registration as CommonRegistration,
  InstanceDescription,
  InternalRegistration,
} from '../../services/services.ts';
import type { Tls } from '../process/environment.ts';
import { allowAnswerReports } from '../traffic/answer-reports.ts';
import { AppServer } from './app-server.ts';
import { Confirmer } from './confirmer.ts';
import { type DrainOptions, GracefulShutdown, parseShutdownOptions } from './graceful-shutdown.ts';
import { createHealthCheck } from './health-check.ts';
import { warnOfIdleLane } from './lane-warning.ts';
import { answerLoadProbes } from './load-probes.ts';
import { serveName } from './misdirected.ts';
import type { DrainReport } from './observers.ts';
import { reportOwnAnswers } from './own-answers.ts';
import type { RegisterContext } from './register-context.ts';
import type { RegisterOptions } from './register-options.ts';
import { resolveOptions, toRestCheck } from './register-options.ts';
import { ServerUrl } from './server-url.ts';
import { validate } from './validation.ts';

export type { RegisterOptions };

/** An instance that the client keeps registered until it is drained or closed. */
export interface Registration extends Omit<CommonRegistration, 'drain'> {
  /**
   * Marks the instance as `draining`, waits as the options say, and deregisters it. It never rejects: if the delete
   * fails, the lease expires instead.
   */
  drain(options?: DrainOptions): Promise<DrainReport>;
}

/** Adds what only Node can do to the common `register`: it derives the URL, runs the check and shuts down gracefully. */
export async function registerInstance(
  given: RegisterOptions,
  context: RegisterContext,
): Promise<Registration> {
  const { client, restClient, namespace, logger } = context;
  const own = given.server && new AppServer(given.server);
  const what = validate(() => resolveOptions(given, own, restClient.endpoints.urls));
  // A permanent instance outlasts the process.
  const { server, check: _, shutdown = what.permanent ? false : undefined, ...common } = what;
  const settings = parseShutdownOptions(shutdown || {});
  const derived = own && what.url === undefined ? new ServerUrl(own, what, context) : undefined;
  let graceful: GracefulShutdown | undefined;
  let isLeaving = false;
  const say = (text: string) => logger.warn(`Muster: ${what.name} ${text}`);
  // A server that is being stopped is expected to fail its check.
  const warn = (text: string) => isLeaving || say(text);
  const checked = toHealthOptions(what, own, warn, context.readTls);
  const loadProbes = what.loadProbes !== false && server && answerLoadProbes(server);
  // The server accepts calls for the name from now on, and for as long as the registration lasts.
  const port = what.port ?? parseUrlPort(what.url ?? '');
  const endServing = serveName(qualifyName(namespace, what.name), server, port);
  try {
    const url = what.url ?? (derived && (await derived.first()));
    const all = {
      ...common,
      ...(url !== undefined && { url }),
      ...(loadProbes && { loadProbes }),
      ...checked,
    };
    const registration = await client.services.register(all, (begun) => {
      begun.on('state', ({ state }) => {
        if (state === 'gone') endServing(isLeaving);
        isLeaving = state === 'draining' || state === 'gone';
      });
      // Callers keep neither of these when its key is deleted.
      if (!what.lane && !what.permanent) confirmToCallers(begun, all, namespace, server);
      graceful = new GracefulShutdown(begun, context, settings, say, own);
      if (shutdown !== false) graceful.addHooks();
    });
    if (context.reportTraffic) allowAnswerReports(registration, namespace);
    reportOwnAnswers(registration, what, namespace);
    warnOfLoss(registration, logger);
    if (what.lane) warnOfIdleLane(registration, what.lane, restClient, logger);
    const update = registration.update.bind(registration);
    derived?.follow(registration, update);
    return Object.assign(registration, {
      update: async (part: InstanceDescription) => {
        validate(() => checkValues(INSTANCE_FIELDS, part));
        if (part.url !== undefined) derived?.stop();
        await update(part);
      },
      drain: (options?: DrainOptions) => (graceful as GracefulShutdown).drain(options),
    });
  } finally {
    // A registration that never began will not be `gone` either.
    if (!graceful) endServing(false);
  }
}

/** Tells a `Confirmer` of all that the owner declares, also while the registry does not hear it. */
function confirmToCallers(
  registration: InternalRegistration,
  { health: _, ...declared }: CommonOptions,
  namespace: string | undefined,
  server: object | undefined,
): void {
  const name = toConfirmedName(namespace, registration.name, registration.id);
  const confirmer = new Confirmer(name, declared, server);
  const change = registration.change.bind(registration);
  registration.on('state', ({ state }) => confirmer.setState(state));
  registration.change = (part) => {
    confirmer.declare(part);
    return change(part);
  };
}

/** Returns the options by which the client runs the check, or the registry does for a permanent instance. */
function toHealthOptions(
  { check, permanent, url, address = '', port }: RegisterOptions,
  own: AppServer | undefined,
  warn: (text: string) => void,
  readTls: () => Tls,
): Pick<CommonOptions, 'check' | 'health' | 'healthInterval'> {
  if (!check || permanent) return check ? { check: toRestCheck(check) } : {};
  const given = url ?? `http://${withBrackets(address)}:${port ?? check.port}`;
  const health = createHealthCheck(check, async () => own?.ownUrl() ?? given, {
    warn,
    readTls,
    isHttp2: own?.isHttp2,
  });
  return { health, ...(check.interval !== undefined && { healthInterval: check.interval }) };
}

/** Warns if the instance is gone without being deregistered, or stays lost. A loss that is repaired at once is no news. */
function warnOfLoss(registration: CommonRegistration, logger: Logger): void {
  const instance = `Muster: ${registration.name}/${registration.id}`;
  let late: NodeJS.Timeout | undefined;
  registration.on('state', ({ state, cause }) => {
    clearTimeout(late);
    if (state === 'gone' && cause.startsWith('not ')) logger.warn(`${instance} was ${cause}`);
    if (state !== 'lost') return;
    const text = `${instance} may be missing from the registry until a member with a leader accepts it again: ${cause}`;
    const warn = () => logger.warn([text, registration.lastError?.message].filter(Boolean).join('; '));
    late = setTimeout(warn, WAIT_WARN_MS).unref();
  });
}
