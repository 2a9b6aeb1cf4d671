/** The listener of `--listen-dns`, over UDP and TCP. dns-packet decodes only the member's responses, never an input. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import type { Prng } from '@muster/base';
import { type Answer, decode, encode } from 'dns-packet';
import { dnsPortIn } from '../../support/dns.ts';
import { putKey } from '../../support/etcd-json.ts';
import { joined, mutateBytes, randomBytes } from './mutate.ts';
import { answered, type Open, Tally, Violation } from './target.ts';

const SERVICES = { orders: 200, 'Api.eu': 3, hosts: 2 };
const NAMES = [
  ...[
    'orders',
    '_orders._tcp',
    '_http._tcp.orders',
    'orders.v1._tag',
    'orders.default._ns',
    'orders.v1.tag.default.ns',
    'api.eu',
    'hosts',
  ],
  '10-0-0-1-80.addr',
  `${'0'.repeat(31)}1-80.addr`,
];
const LABELS = [
  'orders',
  'ORDERS',
  '_tcp',
  '_tag',
  '_ns',
  'addr',
  '*',
  '_',
  'a/b',
  '__proto__',
  'é',
  'x'.repeat(63),
];
const TYPES = ['A', 'A', 'AAAA', 'SRV', 'SRV', 'ANY', 'SOA', 'NS', 'CNAME', 'TXT', 'AXFR', 'OPT'];
const SIZES = [1, 511, 512, 513, 1232, 4096, 65_535];
const EDGE_BYTES = [0, 1, 12, 41, 63, 64, 0x80, 0xc0, 0xff];
const HEADER_BYTES = 12;
const PLAIN_BYTES = 512;
const UDP_BYTES_MAX = 8192;
/** The name and type of an OPT record, which its size follows. */
const OPT = Buffer.of(0, 0, 41);
const PROBE = encode({ id: 0xfffe, questions: [{ name: 'api.eu.muster', type: 'A' }] });

export const openDns: Open = async (member) => {
  const port = dnsPortIn(member.log());
  for (const [service, count] of Object.entries(SERVICES)) {
    const puts = Array.from({ length: count }, (_, i) => {
      const host = service === 'hosts' ? `h${i}.example` : i % 4 === 3 ? `[fd00::${i}]` : `10.0.0.${i}`;
      const document = JSON.stringify({ url: `http://${host}`, tags: [`v${i % 2}`] });
      return putKey(member.clientUrl, `/muster/default/services/${service}/i${i}`, document);
    });
    await Promise.all(puts);
  }
  const tally = new Tally();
  return {
    name: 'dns',
    tally,
    run: (prng) => (prng.chance(0.7) ? overUdp : overTcp)(prng, port, tally),
    close() {},
  };
};

function inputOf(prng: Prng): Buffer {
  if (prng.chance(0.03)) return Buffer.from(randomBytes(prng, 2000));
  const labels = prng.chance(0.6)
    ? [prng.pick(NAMES)]
    : Array.from({ length: prng.int(0, 6) }, () => prng.pick(LABELS));
  const name = [...labels, prng.chance(0.95) ? 'muster' : 'example'].join('.');
  const edns = {
    udpPayloadSize: prng.pick(SIZES),
    ednsVersion: Number(prng.chance(0.05)),
    flags: prng.int(0, 0xffff),
  };
  const options = prng.chance(0.3) ? [{ code: 10, data: Buffer.from(randomBytes(prng, 64)) }] : [];
  const bytes = encode({
    id: prng.int(0, 0x7fff),
    flags: prng.chance(0.9) ? 0x100 : prng.int(0, 0x7fff),
    questions: [{ name, type: prng.pick(TYPES) as 'A' }],
    authorities: prng.chance(0.1) ? [{ name, type: 'NS', data: name }] : [],
    additionals: prng.chance(0.6) ? [{ name: '.', type: 'OPT', ...edns, options } as Answer] : [],
  });
  if (prng.chance(0.2)) bytes[prng.int(0, bytes.length - 1)] = prng.pick(EDGE_BYTES);
  return prng.chance(0.4) ? Buffer.from(mutateBytes(prng, bytes)) : bytes;
}

const isQuery = (input: Buffer): boolean => input.length >= HEADER_BYTES && input.readUInt8(2) < 0x80;

/** Takes anything that looks like an OPT record for one, so that it needs no parser. */
function sizeAskedIn(input: Buffer): number {
  let size = PLAIN_BYTES;
  for (let at = input.indexOf(OPT); at >= 0 && at + 5 <= input.length; at = input.indexOf(OPT, at + 1))
    size = Math.max(size, input.readUInt16BE(at + 3));
  return Math.min(size, UDP_BYTES_MAX);
}

function decoded(response: Buffer, what: string) {
  try {
    const packet = decode(response) as ReturnType<typeof decode> & { readonly rcode: string };
    if (decode.bytes !== response.length || !packet.flag_qr || packet.flag_ra)
      throw new Error('a wrong length or flag');
    return packet;
  } catch (error) {
    throw new Violation(`${(error as Error).message} in ${response.toString('hex')} for ${what}`);
  }
}

/** Each input is followed by a plain query, whose answer shows that the input has been read. */
async function overUdp(prng: Prng, port: number, tally: Tally): Promise<void> {
  const input = inputOf(prng);
  const what = `the datagram ${input.toString('hex')}`;
  const socket = createSocket('udp4');
  const next = async () => (await answered(once(socket, 'message'), what))[0] as Buffer;
  try {
    socket.send(input, port, '127.0.0.1');
    if (isQuery(input)) {
      const response = await next();
      const { id, rcode, flag_tc } = decoded(response, what);
      if (id !== input.readUInt16BE()) throw new Violation(`the id ${id} for ${what}`);
      if (response.length > sizeAskedIn(input)) throw new Violation(`${response.length} bytes for ${what}`);
      tally.add(`udp ${flag_tc ? 'truncated' : rcode}`);
    } else tally.add('udp no query');
    socket.send(PROBE, port, '127.0.0.1');
    const { id, answers } = decoded(await next(), what);
    if (id !== PROBE.readUInt16BE() || answers?.length !== SERVICES['Api.eu'])
      throw new Violation(`the next response has the id ${id} and ${answers?.length} records after ${what}`);
  } finally {
    socket.close();
  }
}

/** Sends pipelined inputs in two pieces. If their framing is intact, each query among them must get a response. */
async function overTcp(prng: Prng, port: number, tally: Tally): Promise<void> {
  const inputs = Array.from({ length: prng.int(1, 20) }, () => inputOf(prng));
  const frames = joined(
    ...inputs.flatMap((input) => [Uint8Array.of(input.length >> 8, input.length & 255), input]),
  );
  const isIntact = prng.chance(0.7);
  const stream = isIntact ? frames : mutateBytes(prng, frames);
  const what = `the stream ${Buffer.from(stream).toString('hex')}`;
  const socket = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => {});
  const cut = prng.int(0, stream.length);
  await answered(new Promise((sent) => socket.write(stream.subarray(0, cut), sent)), what);
  socket.end(stream.subarray(cut));
  if (!isIntact) {
    tally.add('tcp broken framing');
    if (prng.chance(0.3)) return void socket.destroy();
    return void (await answered(
      buffer(socket).catch(() => {}),
      what,
    ));
  }
  const ids: unknown[] = [];
  for (
    let rest = await answered(buffer(socket), what);
    rest.length > 0;
    rest = rest.subarray(2 + rest.readUInt16BE())
  ) {
    const { id, rcode } = decoded(rest.subarray(2, 2 + rest.readUInt16BE()), what);
    ids.push(id);
    tally.add(`tcp ${rcode}`);
  }
  const asked = inputs.filter(isQuery).map((input) => input.readUInt16BE());
  if (String(ids.sort()) !== String(asked.sort())) throw new Violation(`responses to ${ids} for ${what}`);
}
