/** `musterd init envoy`: writes the bootstrap file with which Envoy takes everything else from Muster's xDS listener. */
import { existsSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { basename } from 'node:path';
import { CommandFailure, string } from '@muster/cli/command-line';
import { DEFAULT_NAMESPACE } from '@muster/contract';
import { defineCommand } from '../process/command.ts';
import { DEFAULT_XDS_URL, findTlsFiles, parseXdsUrl } from './xds-bootstrap.ts';

const FILE = 'envoy.yaml';
const DEFAULT_LISTEN = '127.0.0.1:10000';
const TYPES = 'type.googleapis.com/envoy.extensions';
/** By default Envoy waits up to 30 s before it connects again, and drains do not wait for it meanwhile. */
const BACKOFF = 'retry_policy: { retry_back_off: { base_interval: 0.25s, max_interval: 2s } }';

export const INIT_ENVOY = defineCommand({
  name: 'envoy',
  summary: `Writes ${FILE}, with which Envoy passes requests for orders.muster on to the instances of orders`,
  usage: '[URL]',
  description:
    'Envoy serves the namespace in MUSTER_NAMESPACE. URL and certificates are as for `musterd init xds`.',
  flags: { listen: string('Where Envoy listens.', DEFAULT_LISTEN, { placeholder: 'ADDRESS' }) },
  run: ({ args, flags }) => initEnvoy(args, flags.listen),
});

function initEnvoy(args: readonly string[], listen: string): void {
  const [, v6, v4, listenPort] = /^(?:\[(.+)\]|([^:]+)):(\d{1,5})$/.exec(listen) ?? [];
  if (isIP(v6 ?? v4 ?? '') === 0 || Number(listenPort) > 65_535)
    throw new CommandFailure(
      `--listen ${listen}: expected an IP address and a port: --listen ${DEFAULT_LISTEN}`,
      2,
    );
  const [url = DEFAULT_XDS_URL] = args;
  if (args.length > 1 || url.includes(','))
    throw new CommandFailure("expected one URL, such as a load balancer's in front of the members", 2);
  const { scheme, address } = parseXdsUrl(url, 'envoy');
  const [host, port] = address.replace(/[[\]]/g, '').split(/:(?=\d+$)/) as [string, string];
  const tls = scheme === 'https' ? `    transport_socket: ${JSON.stringify(describeTls(host))}\n` : '';
  if (existsSync(FILE)) throw new CommandFailure(`nothing was written: ${FILE} would be overwritten`);
  // The id names this Envoy among a service's observers.
  const id = JSON.stringify(basename(process.cwd()) || 'envoy');
  const namespace = JSON.stringify(process.env.MUSTER_NAMESPACE || DEFAULT_NAMESPACE);
  // Without a timeout, Envoy never reports itself ready while it has nothing. Pings find a member that has fallen silent.
  // Without `skip_envoy_headers`, Envoy's own calls have `X-Forwarded-For`, with which its certificate is no login.
  const text = `node: { id: ${id}, cluster: envoy, metadata: { listen: "${listen}", namespace: ${namespace} } }
dynamic_resources:
  ads_config: { api_type: GRPC, set_node_on_first_message_only: true, grpc_services: [{ envoy_grpc: { cluster_name: xds, authority: "${address}", skip_envoy_headers: true, ${BACKOFF} } }] }
  cds_config: { ads: {}, initial_fetch_timeout: 0s }
  lds_config: { ads: {}, initial_fetch_timeout: 0s }
static_resources:
  clusters:
  - name: xds
    type: STRICT_DNS
    dns_lookup_family: V4_PREFERRED
    load_assignment: { cluster_name: xds, endpoints: [{ lb_endpoints: [{ endpoint: { address: { socket_address: { address: "${host}", port_value: ${port} } } } }] }] }
    typed_extension_protocol_options: { envoy.extensions.upstreams.http.v3.HttpProtocolOptions: { "@type": ${TYPES}.upstreams.http.v3.HttpProtocolOptions, explicit_http_config: { http2_protocol_options: { connection_keepalive: { interval: 10s, timeout: 10s } } } } }
`;
  writeFileSync(FILE, text + tls);
  process.stdout.write(`Written: ${FILE}.
Then: start Muster with --listen-xds-urls, so that Envoy reaches it at ${scheme}://${address},
and: envoy --config-path ${FILE}
Try: curl --proxy ${listen} http://orders.muster/
`);
}

/** Unless it is told otherwise, Envoy accepts any certificate, and has no authorities of its own. */
function describeTls(host: string): object {
  const { ca_certificate_file: ca, certificate_file: cert, private_key_file: key } = findTlsFiles();
  if (ca === undefined)
    throw new CommandFailure(
      "with https, Envoy must know who signed the members' certificates: set MUSTER_CACERT",
      2,
    );
  const name = { san_type: isIP(host) ? 'IP_ADDRESS' : 'DNS', matcher: { exact: host } };
  const common_tls_context = {
    alpn_protocols: ['h2'],
    // By default, Envoy connects with TLS 1.2 at most.
    tls_params: { tls_maximum_protocol_version: 'TLSv1_3' },
    validation_context: { trusted_ca: { filename: ca }, match_typed_subject_alt_names: [name] },
    ...(cert && {
      tls_certificates: [{ certificate_chain: { filename: cert }, private_key: { filename: key } }],
    }),
  };
  const type = `${TYPES}.transport_sockets.tls.v3.UpstreamTlsContext`;
  return {
    name: 'tls',
    typed_config: { '@type': type, ...(!isIP(host) && { sni: host }), common_tls_context },
  };
}
