/**
 * Next.js does not hand out its server. At SIGTERM it closes that server and then exits, so an instance is drained only
 * if the server is registered as its `server`, whose `close` waits for the drain.
 */
import { parseUrlPort } from '@muster/contract';
import type { Logger } from '../../../core/events.ts';
import { getNextOrigin } from '../../process/private-names.ts';
import { listServersAt } from '../../registration/find-server.ts';
import type { RegisterOptions } from '../../registration/register.ts';

/** Adds the server of Next.js to a registration of its port. Warns if Next.js would exit before the drain. */
export function addNextServer(what: RegisterOptions, logger: Logger): RegisterOptions {
  // Child processes inherit the variables of Next.js, but not its title.
  if (!process.title.startsWith('next-server')) return what;
  const { PORT, NEXT_MANUAL_SIG_HANDLE } = process.env;
  const isOwnPort = (what.port ?? parseUrlPort(what.url ?? '')) === Number(PORT);
  const server = !what.server && isOwnPort ? listServersAt(parseUrlPort(getNextOrigin()))[0] : undefined;
  if (server) return { ...what, server };
  if (what.shutdown !== false && !NEXT_MANUAL_SIG_HANDLE) {
    const orPort = isOwnPort ? '' : ', or register the port of Next.js: { port: Number(process.env.PORT) }';
    logger.warn(
      `Muster: at SIGTERM, Next.js will exit before ${what.name} has drained. ` +
        `Start it with NEXT_MANUAL_SIG_HANDLE=true in its environment${orPort}`,
    );
  }
  return what;
}
