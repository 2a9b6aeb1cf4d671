/** Derives the TLS settings of the client port or the peer port from the flags. */
import { findExposedUrl } from '@muster/daemon/flags';
import type { TlsIdentityOptions } from '@muster/http-server';
import { StartRefused } from '@muster/process';
import type { ServerCommandLine } from './command-line.ts';
import { CLIENT_URL_FLAGS, type MemberFlagValues } from './flag-table.ts';
import { flagsRefused } from './help.ts';

export type TlsConfig = {
  readonly files: TlsIdentityOptions['files'];
  readonly policy: TlsIdentityOptions['policy'];
  /** If set, a missing certificate is generated with this lifetime. */
  readonly selfSignedYears: number | undefined;
};

type Port = 'client' | 'peer';

const isSecure = (url: string): boolean => /^(https|unixs):/.test(url);

/** Returns `undefined` if the port does not use TLS. Throws `StartRefused`. */
export function readTlsConfig(
  line: ServerCommandLine,
  port: Port,
  warnings: string[],
): TlsConfig | undefined {
  const { values } = line;
  const versions = readVersions(values);
  const settings = readSettings(values, port);
  const urls = settings.urls.filter(isSecure);
  const hasFiles = settings.files.cert !== undefined && settings.files.key !== undefined;
  const { prefix } = settings;
  // Unless it is given, the peer URL is on loopback, and the member has no peers that a certificate could tell apart.
  if (port === 'client' || line.given.has('listen-peer-urls')) refuseUnchecked(values, port, settings);
  if (port === 'peer') warnOfOpenPeerPort(settings, warnings);
  if (!hasFiles && !settings.auto) {
    refuseHttps(port, settings.own, values['listen-metrics-urls']);
    if (settings.files.cert !== undefined || settings.files.key !== undefined) {
      throw new StartRefused(
        `--${prefix}cert-file and --${prefix}key-file must both be present or both be absent`,
      );
    }
    // A member may dial peers over TLS without serving TLS itself.
    if (urls.length === 0) return undefined;
  }
  if (settings.requireCertificate && settings.files.ca === undefined && settings.own.some(isSecure)) {
    throw new StartRefused(
      `--${prefix}client-cert-auth requires --${prefix}trusted-ca-file: name the authorities whose certificates are accepted`,
    );
  }
  if (hasFiles && settings.auto) {
    warnings.push(`ignoring --${prefix}auto-tls: --${prefix}cert-file and --${prefix}key-file are given`);
  }
  const loose = settings.own.filter((url) => /^(http|unix):/.test(url));
  if (loose.length > 0) {
    const auth = settings.requireCertificate ? `, and --${prefix}client-cert-auth does not apply there` : '';
    warnings.push(
      `the scheme of ${loose.join(',')} is plain while there are certificates: it is served without TLS${auth}`,
    );
  }
  return {
    files: settings.files,
    policy: {
      requireCertificate: settings.requireCertificate,
      ...(port === 'client' && values['client-cert-optional'] && { admitsAnonymous: true }),
      allowedNames: settings.names,
      allowedHosts: settings.hosts,
      ...(port === 'peer' && { verifyAddress: !values['peer-skip-client-san-verification'] }),
      ...versions,
      certificateNames: port === 'client' && values['client-cert-auth'],
      trustAnyServer: !hasFiles && settings.auto && settings.files.ca === undefined,
    },
    selfSignedYears: !hasFiles && settings.auto ? values['self-signed-cert-validity'] : undefined,
  };
}

/** Refuses flags that promise to keep others out and would not. etcd starts with them, and serves everybody. */
function refuseUnchecked(values: MemberFlagValues, port: Port, settings: Settings): void {
  const { prefix, own, urls, guarded } = settings;
  const flag = settings.checks.find((name) => isSet(values[name]));
  if (flag === undefined) return;
  // Alone, this flag also verifies the peers that are dialled, which a cluster needs while it moves to TLS member by member.
  if (flag === 'peer-trusted-ca-file' && urls.some(isSecure)) return;

  const refuse = (reason: string) => new StartRefused(`--${flag} would keep nobody out, because ${reason}`);
  if (!own.some(isSecure)) {
    throw refuse(
      `no ${port} is asked for a certificate at ${guarded.join(',')}: use https URLs with --${prefix}cert-file and --${prefix}key-file, or leave the flag out`,
    );
  }
  if (!settings.requireCertificate) {
    throw refuse(`no ${port} is asked for a certificate without --${prefix}trusted-ca-file`);
  }
  const exposed = findExposedUrl(guarded);
  if (exposed === undefined || (port === 'client' && values['client-cert-optional'])) return;
  const optional =
    port === 'client' ? ', or admit clients without a certificate with --client-cert-optional' : '';
  throw refuse(
    `other machines reach ${exposed} without a certificate: use https or a loopback address${optional}`,
  );
}

const isSet = (value: boolean | string | readonly string[]): boolean =>
  typeof value === 'boolean' ? value : value.length > 0;

function warnOfOpenPeerPort({ requireCertificate, own }: Settings, warnings: string[]): void {
  if (requireCertificate || !(own.some(isSecure) || findExposedUrl(own))) return;
  warnings.push(
    'no peer is asked for a certificate, so anybody may connect and write anything: use https peer URLs with ' +
      '--peer-cert-file, --peer-key-file and a --peer-trusted-ca-file that signs only for members, or let only members ' +
      'reach the peer port',
  );
}

type Settings = ReturnType<typeof readSettings>;

/** Reads the flags of one port. Most of the peer port's are those of the client port after `peer-`. */
function readSettings(values: MemberFlagValues, port: Port) {
  const isPeer = port === 'peer';
  const prefix = isPeer ? 'peer-' : '';
  const own = isPeer ? values['listen-peer-urls'] : CLIENT_URL_FLAGS.flatMap((name) => values[name]);
  const peers = values['initial-cluster'].split(',').map((pair) => pair.slice(pair.indexOf('=') + 1));
  const files: TlsIdentityOptions['files'] = {
    ...file('cert', values[`${prefix}cert-file`]),
    ...file('key', values[`${prefix}key-file`]),
    ...(isPeer && file('clientCert', values['peer-client-cert-file'])),
    ...(isPeer && file('clientKey', values['peer-client-key-file'])),
    ...file('ca', values[`${prefix}trusted-ca-file`]),
    ...file('crl', values[`${port}-crl-file`]),
  };
  return {
    prefix,
    /** The URLs that this member listens on or dials. */
    urls: isPeer ? [...own, ...peers] : own,
    /** The URLs that this member listens on. */
    own,
    /** Those of `own` that serve the store. Metrics and adapters have ports of their own for clients without certificates. */
    guarded: isPeer ? own : [...values['listen-client-urls'], ...values['listen-client-http-urls']],
    /** The flags that check the certificates of those who connect. */
    checks: [
      `${prefix}client-cert-auth`,
      `${port}-cert-allowed-cn`,
      `${port}-cert-allowed-hostname`,
      `${prefix}trusted-ca-file`,
      `${port}-crl-file`,
    ] as const,
    files,
    auto: values[`${prefix}auto-tls`],
    requireCertificate: values[`${prefix}client-cert-auth`] || files.ca !== undefined,
    names: values[`${port}-cert-allowed-cn`],
    hosts: values[`${port}-cert-allowed-hostname`],
  };
}

function file(name: string, path: string): Readonly<Record<string, string>> {
  return path === '' ? {} : { [name]: path };
}

function refuseHttps(port: Port, own: readonly string[], metricsUrls: readonly string[]): void {
  const url = own.find(isSecure);
  if (url === undefined) return;
  if (metricsUrls.includes(url)) {
    throw new StartRefused(
      'client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url',
    );
  }
  throw new StartRefused(
    port === 'client'
      ? `TLS key/cert (--cert-file, --key-file) must be provided for client url ${url} with HTTPS scheme`
      : `cannot listen on TLS for ${url.replace(/^[^:]*:\/\//, '')}: KeyFile and CertFile are not presented`,
  );
}

function readVersions(values: MemberFlagValues) {
  const minVersion = values['tls-min-version'] ?? 'TLSv1.2';
  const maxVersion = values['tls-max-version'];
  const cipherSuites = values['cipher-suites'];
  if (maxVersion !== undefined && maxVersion < minVersion) {
    throw flagsRefused(
      `min version (${goVersion(minVersion)}) is greater than max version (${goVersion(maxVersion)})`,
    );
  }
  if (minVersion === 'TLSv1.3' && cipherSuites.length > 0) {
    throw flagsRefused('cipher suites cannot be configured when only TLS1.3 is enabled');
  }
  return { minVersion, maxVersion, cipherSuites };
}

function goVersion(version: string): string {
  return version.replace('v', '');
}
