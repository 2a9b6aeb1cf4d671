/**
 * The servers of all pods, in a network namespace of their own. A message gives sockets the status with which they answer. A pod that
 * must get no calls answers 500, because a caller would hide a refused connection by trying another pod.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';

const statuses = new Map<string, number>();

process.on('message', async ([addresses, ports, status]: [string[], number[], number]) => {
  for (const address of addresses)
    for (const port of ports) {
      const key = `${address}:${port}`;
      const isNew = !statuses.has(key);
      statuses.set(key, status);
      if (!isNew) continue;
      const server = createServer({ keepAliveTimeout: 600_000 }, (_, response) =>
        response.writeHead(statuses.get(key) ?? 500).end(key),
      );
      await once(server.listen(port, address), 'listening');
    }
  process.send?.('done');
});
process.send?.('started');
