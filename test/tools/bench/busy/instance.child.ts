/** A worker thread that is one instance of a service for each scene. A request's path gives its scene and its work in milliseconds. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { connect } from '@muster/sdk';
import { SCENES, type SceneName, UNPROBED } from './scenes.ts';

const { endpoints, index, count, loadProbes } = workerData;
const waiting: (() => void)[] = [];
let busy = 0;

function work(scene: SceneName, workMs: number, response: ServerResponse): void {
  const { workers, getSlowdown } = SCENES[scene];
  if (response.destroyed) return waiting.shift()?.();
  if (scene === 'blocking') {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, workMs);
    return void response.end();
  }
  if (busy === workers) return void waiting.push(() => work(scene, workMs, response));
  busy++;
  setTimeout(() => {
    busy--;
    response.end();
    waiting.shift()?.();
  }, workMs * getSlowdown(index, count));
}

const server = createServer({ keepAliveTimeout: 60_000 }, (request, response) => {
  const [, scene, workMs] = (request.url as string).split('/');
  request.on('end', () => work(scene as SceneName, Number(workMs), response)).resume();
});
await once(server.listen(0, '127.0.0.1'), 'listening');

parentPort?.postMessage((server.address() as AddressInfo).port);
const [url] = await once(parentPort as MessagePort, 'message');
const { services } = connect({ endpoints });
for (const name of Object.keys(SCENES)) {
  await services.register({ name, server, url, loadProbes, shutdown: false });
  await services.register({ name: name + UNPROBED, server, url, loadProbes: false, shutdown: false });
}
parentPort?.postMessage('registered');
