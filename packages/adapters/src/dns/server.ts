/** The sockets of `--listen-dns`. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer, isIPv6, type Server } from 'node:net';
import { isLoopbackHost, waitAtMost, withBrackets } from '@muster/base';
import { bind, bindRefusal, tcpAddress } from '@muster/http-server';
import type { AdapterListener } from '../shared/context.ts';
import { SendBatch } from '../shared/send-batch.ts';
import { EDNS_BYTES } from './message.ts';
import { TcpConnection, type TcpContext } from './tcp.ts';
import { Zone, type ZoneOptions } from './zone.ts';

type DnsOptions = ZoneOptions &
  TcpContext & {
    /** Each is `host:port`, with an IP address or `localhost`. Port 0 picks one that is free for UDP and TCP. */
    readonly addresses: readonly string[];
  };

/** Datagrams to this machine are not fragmented, and nobody outside can have asked for them. */
const LOOPBACK_BYTES = 8192;
/** The kernel holds a burst of queries here. */
const RECEIVE_BYTES = 4 * 1024 * 1024;
/** Responses are dropped while this many wait for the network. */
const UNSENT_MAX = 1024;
const BIND_ATTEMPTS = 10;

/** Serves the zone `muster` on every address, or on none. Throws `StartRefused` if one is not available. */
export async function openDns(options: DnsOptions): Promise<AdapterListener & Pick<Zone, 'totals'>> {
  const zone = new Zone(options);
  const batch = new SendBatch(options.clock);
  const bound: { readonly tcp: Server; readonly udp: Awaited<ReturnType<typeof bindUdp>> }[] = [];
  const connections = new Map<TcpConnection, () => void>();
  const listen = () =>
    createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
      socket.on('error', () => socket.destroy());
      if (!options.connectionLimiter.admit(socket)) return void socket.destroy();
      const connection = new TcpConnection(socket, zone, options);
      connections.set(connection, () => socket.destroy());
      socket.once('close', () => connections.delete(connection));
    });
  const close = async (graceMs: number) => {
    const all = bound.splice(0);
    const closed = all.flatMap(({ tcp, udp }) => [once(tcp.close(), 'close'), udp.finish()]);
    for (const connection of connections.keys()) connection.end();
    await waitAtMost(options.clock, graceMs, Promise.all(closed));
    for (const destroy of connections.values()) destroy();
    batch.flush();
    for (const { udp } of all) udp.close();
  };
  try {
    for (const address of options.addresses)
      bound.push(await bindBoth(tcpAddress(`dns://${address}`), listen, zone, batch));
  } catch (error) {
    await close(0);
    throw error;
  }
  const addresses = bound
    .map(({ tcp }) => tcp.address() as AddressInfo)
    .map(({ address, port }) => `${withBrackets(address)}:${port}`);
  return { addresses, close, totals: zone.totals };
}

async function bindBoth(
  wanted: ReturnType<typeof tcpAddress>,
  listen: () => Server,
  zone: Zone,
  batch: SendBatch,
) {
  for (let attempt = 1; ; attempt++) {
    const tcp = listen();
    await bind(tcp, wanted, false);
    const address = { host: wanted.host, port: (tcp.address() as AddressInfo).port };
    try {
      return { tcp, udp: await bindUdp(address, zone, batch) };
    } catch (error) {
      tcp.close();
      if (wanted.port !== 0 || attempt === BIND_ATTEMPTS) throw bindRefusal(error, address, 'udp');
    }
  }
}

/** libuv reads at most 32 datagrams in one iteration of the event loop, so a flood waits in the kernel, which drops the rest. */
async function bindUdp({ host, port }: ReturnType<typeof tcpAddress>, zone: Zone, batch: SendBatch) {
  const family = isIPv6(host) ? 6 : 4;
  const socket = createSocket({
    type: `udp${family}`,
    // All addresses are numeric. The default would look each one up, and send a tick later.
    lookup: (address, _, done) => done(null, address, family),
  });
  const waiting = new Set<Promise<void>>();
  let isOpen = true;
  socket.on('message', (packet, { address, port: from }) => {
    // Only a forged datagram comes from port 0, and sending there throws.
    if (from === 0) return;
    const answered = zone.answer(packet, {
      address,
      port: from,
      transport: 'udp',
      udpBytesMax: isLoopbackHost(address) ? LOOPBACK_BYTES : EDNS_BYTES,
      send: (response) =>
        batch.add(() => {
          if (isOpen && socket.getSendQueueCount() < UNSENT_MAX) socket.send(response, from, address);
        }),
    });
    if (answered === undefined) return;
    waiting.add(answered);
    void answered.then(() => waiting.delete(answered));
  });
  const close = () => {
    isOpen = false;
    socket.close();
  };
  const listening = once(socket, 'listening');
  // A failed read concerns one datagram.
  socket.on('error', () => {}).bind(port, host);
  await listening.catch((error) => {
    close();
    throw error;
  });
  try {
    socket.setRecvBufferSize(RECEIVE_BYTES);
  } catch {
    // Linux grants what it can, and other systems refuse.
  }
  return { finish: () => Promise.all(waiting), close };
}
