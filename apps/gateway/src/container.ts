/** The gateway in the container image. */
import { checkReady } from '@muster/daemon/health-check';
import { readCommandLine } from './flags.ts';

/** The default address is on loopback, where nobody outside the container could reach it. */
function openToOthers(): void {
  process.env.MUSTER_GATEWAY_LISTEN_URLS ||= 'http://0.0.0.0:2390';
}

export async function runGatewayContainer(flags: readonly string[]): Promise<void> {
  openToOthers();
  // The health check runs every few seconds, and should not load the server.
  await (await import('./run.ts')).runGateway(flags);
}

/** Rejects with the reason if the gateway that was started with `flags` is not ready. */
export async function checkGatewayContainer(flags: readonly string[]): Promise<void> {
  openToOthers();
  const line = readCommandLine(flags, process.env);
  if (line.action !== 'run') throw new Error(`the gateway was started with --${line.action}`);
  const { values } = line;
  await checkReady({
    role: 'gateway',
    urls: values['listen-urls'],
    urlsFlag: '--listen-urls',
    hosts: values['host-whitelist'],
    files: { cert: values['cert-file'], key: values['key-file'] },
    requiresCertificate: values['trusted-ca-file'] !== '',
  });
}
