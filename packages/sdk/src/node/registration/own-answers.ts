/** Reports the answers of an instance whose server is one of this process. */
import { Server as HttpServer } from 'node:http';
import { Server as HttpsServer } from 'node:https';
import type { Server } from 'node:net';
import { qualifyName } from '@muster/calls';
import type { InternalRegistration } from '../../services/services.ts';
import { CountedServer } from '../answers/counted-server.ts';
import { InstanceCounter } from '../answers/instance-counter.ts';
import { UncountedServer } from '../answers/uncounted-server.ts';
import { type AnswerReports, reportAnswers } from '../traffic/answer-reports.ts';
import { findOwnServer } from './find-server.ts';
import type { Check } from './health-check.ts';

/** What the instance's owner has said about it. */
type Described = Parameters<typeof findOwnServer>[0] & { readonly server?: object; readonly check?: Check };

/** Bun and Deno imitate Node's servers, but not the details that tell how an answer has ended. */
const CAN_COUNT = !process.versions.bun && !process.versions.deno;

const servers = new WeakMap<Server, CountedServer>();
const uncounted = new WeakMap<object, UncountedServer>();

/** Returns the HTTP server of a registration, if that reports no answers. */
export const findUncountedServer = (registration: object): UncountedServer | undefined =>
  uncounted.get(registration);

/** Counts the answers for a confirmed registration until it is gone, if its server can be found and allows that. */
export function reportOwnAnswers(
  registration: InternalRegistration,
  described: Described,
  namespace: string | undefined,
): void {
  const server = described.server ?? findOwnServer(described);
  // A developer's copy of a service in a lane neither reports nor holds a change.
  if (!isHttpServer(server) || registration.desired.lane) return;

  const { check } = described;
  const checkPath = check && 'http' in check ? check.http : undefined;
  const counter = new InstanceCounter(registration.name, () => reports?.markDue());
  const reports: AnswerReports | undefined = CAN_COUNT ? reportAnswers(registration, counter) : undefined;
  if (!reports) return void uncounted.set(registration, new UncountedServer(server, checkPath));

  const counted = servers.get(server) ?? new CountedServer(server);
  servers.set(server, counted);
  const instance = { prefix: `${qualifyName(namespace, registration.name)}@`, checkPath, counter };
  counted.add(instance);
  registration.on('state', ({ state }) => state === 'gone' && counted.delete(instance));
}

function isHttpServer(server: object | undefined): server is Server {
  return server instanceof HttpServer || server instanceof HttpsServer || 'updateSettings' in (server ?? {});
}
