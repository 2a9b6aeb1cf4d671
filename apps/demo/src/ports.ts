import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

/** Returns a message for each port that cannot be listened on. */
export async function takenPorts(ports: readonly number[], alsoUdp = false): Promise<string[]> {
  const answers = await Promise.all(ports.map((port) => whyTaken(port, alsoUdp)));
  return answers.filter((answer) => answer !== undefined);
}

async function whyTaken(port: number, alsoUdp: boolean): Promise<string | undefined> {
  const server = createServer();
  const socket = createSocket('udp4');
  try {
    server.listen(port, '127.0.0.1');
    await once(server, 'listening');
    if (alsoUdp) await once(socket.bind(port, '127.0.0.1'), 'listening');
    return undefined;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EADDRINUSE') return `port ${port} is in use by another program`;
    return `port ${port} cannot be used (${code})`;
  } finally {
    server.close();
    socket.close();
  }
}
