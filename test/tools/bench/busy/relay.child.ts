/** A worker thread that puts a distance before ports. It gets each port as a message, and answers with the one to use instead. */
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { parentPort, workerData as roundTripMs } from 'node:worker_threads';

function forwardLate(from: Socket, to: Socket): void {
  from.on('data', (chunk) => setTimeout(() => to.write(chunk), roundTripMs / 2));
  from.on('error', () => {}).on('close', () => setTimeout(() => to.destroy(), roundTripMs / 2));
}

parentPort?.on('message', (port: number) => {
  const relay = createServer({ noDelay: true }, (near) => {
    const far = connect({ port, host: '127.0.0.1', noDelay: true });
    forwardLate(near, far);
    forwardLate(far, near);
  });
  relay.listen(0, '127.0.0.1', () => parentPort?.postMessage((relay.address() as AddressInfo).port));
});
