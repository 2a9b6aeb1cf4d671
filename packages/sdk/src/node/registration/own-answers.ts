/** Reports the answers of an instance whose server is one of this process. */
import { Server as HttpServer } from 'node:http';
import { Server as HttpsServer } from 'node:https';
import type { Server } from 'node:net';
import { qualifyName } from '@muster/calls';
import type { InternalRegistration } from '../../services/services.ts';
import { reportAnswers } from './answer-reports.ts';
import { CountedServer } from './answers/counted-server.ts';
import { InstanceCounter } from './answers/instance-counter.ts';
import { findOwnServer } from './find-server.ts';
import type { Check } from './health-check.ts';

/** What the instance's owner has said about it. */
type Described = Parameters<typeof findOwnServer>[0] & { readonly server?: object; readonly check?: Check };

const servers = new WeakMap<Server, CountedServer>();

/** Counts the answers for a confirmed registration until it is gone, if its server can be found and allows that. */
export function reportOwnAnswers(
  registration: InternalRegistration,
  described: Described,
  namespace: string | undefined,
): void {
  const server = described.server ?? findOwnServer(described);
  if (!canCount(server)) return;

  const counter = new InstanceCounter(registration.name, () => reports?.markDue());
  const reports = reportAnswers(registration, counter);
  if (!reports) return;

  const counted = servers.get(server) ?? new CountedServer(server);
  servers.set(server, counted);

  const { check } = described;
  const checkPath = check && 'http' in check ? check.http : undefined;
  const instance = { prefix: `${qualifyName(namespace, registration.name)}@`, checkPath, counter };
  counted.add(instance);
  registration.on('state', ({ state }) => state === 'gone' && counted.delete(instance));
}

/** Bun and Deno imitate these servers, but not the details that tell how an answer has ended. */
function canCount(server: object | undefined): server is Server {
  if (!server || process.versions.bun || process.versions.deno) return false;
  return server instanceof HttpServer || server instanceof HttpsServer || 'updateSettings' in server;
}
