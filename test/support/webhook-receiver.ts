/** A receiver of `--event-webhook` on loopback, which checks each request with the Standard Webhooks library. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { RegistryEvent } from '@muster/contract';
import { Webhook } from 'standardwebhooks';
import { temporaryDirectory } from './at-exit.ts';

type Payload = {
  readonly text: string;
  readonly timestamp: string;
  readonly data: RegistryEvent & { readonly ns?: string };
};

/** `flags` make a server send to it. While `isDown`, it answers 503. */
export async function startReceiver() {
  const secret = `whsec_${randomBytes(32).toString('base64')}`;
  const file = join(temporaryDirectory('webhook'), 'secret');
  writeFileSync(file, `${secret}\r\n`);
  const verifier = new Webhook(secret);
  /** The payloads by their ids, in the order of their first arrivals. */
  const payloads = new Map<string, Payload>();

  const server = createServer(async (request, response) => {
    // A sender may be killed in the middle of a request.
    const body = await text(request).catch(() => undefined);
    receiver.requests++;
    if (body === undefined || receiver.isDown) return void response.writeHead(503).end();

    // A wrong signature throws, and so fails the test.
    const headers = request.headers as Record<string, string>;
    payloads.set(headers['webhook-id'] as string, verifier.verify(body, headers) as Payload);
    response.writeHead(204).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');

  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/hooks/private-path`;
  const receiver = {
    url,
    flags: [`--event-webhook=${url}`, `--event-webhook-secret-file=${file}`],
    isDown: false,
    requests: 0,
    list: () => [...payloads.values()],
    [Symbol.dispose]() {
      server.close();
      server.closeAllConnections();
    },
  };
  return receiver;
}
