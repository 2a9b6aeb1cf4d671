import { X509Certificate } from 'node:crypto';
import { orElse } from '@muster/base';
import { parseEndpoint } from '@muster/etcd-client/endpoint';
import { checkHost } from '@muster/http-server/host-check';
import type { DoctorCheck, Remark, Survey, SurveyedEndpoint } from './survey.ts';

const PEM = /-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g;
const DATE_ERRORS = ['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID'];
const RENEW = 'In a cluster from `musterd init cluster`: musterd cert renew';
const EXPIRY = /^muster_certificate_expiry_timestamp_seconds.*,kind="(\w*client)",subject="(.*)"/;

type Shown = { readonly url: string; readonly chain: readonly X509Certificate[]; readonly flag: string };

export function parseCertificates(pem: string | Buffer = ''): X509Certificate[] {
  return (String(pem).match(PEM) ?? []).flatMap((block) => orElse(() => [new X509Certificate(block)], []));
}

export const checkCertificates: DoctorCheck = (survey) => {
  const { endpoints, members, tls, failure } = survey;
  const ports: Shown[] = [
    ...endpoints.map(({ url, probe }) => ({ url, chain: probe.chain, flag: '--cert-file' })),
    ...members
      .flatMap(({ peerPorts }) => peerPorts)
      .map(({ url, anonymous, asClient }) => {
        const { chain } = asClient?.chain.length ? asClient : anonymous;
        return { url, chain, flag: '--peer-cert-file' };
      }),
  ].filter(({ url }) => url.startsWith('https:'));
  if (ports.length === 0) return [{ reason: 'No URL has TLS.' }];
  const unseen = ports.filter(({ chain }) => chain.length === 0).map(({ url }) => url);
  return [
    ...checkDates(survey, ports),
    ...checkClients(survey),
    ...ports.flatMap(checkName),
    ...endpoints.flatMap((endpoint) => checkTrust(survey, endpoint)),
    ...(unseen.length > 0 ? [{ reason: `No certificate could be read at ${unseen.join(', ')}.` }] : []),
    ...(failure ? [{ reason: "The other members' and the peers' certificates are unknown." }] : []),
    ...(tls?.insecureSkipVerify
      ? [{ reason: '--insecure-skip-tls-verify leaves open who signed them.' }]
      : []),
  ];
};

/** Whether this check reports why an endpoint cannot be used, so that it does not count as unreachable too. */
export function isCertificateAtFault({ tls }: Survey, { url, probe }: SurveyedEndpoint): boolean {
  const isDistrusted = probe.verifyError !== undefined || !isNamed(url, probe.chain);
  return probe.outcome === 'refused' || (isDistrusted && !tls?.insecureSkipVerify);
}

const describeName = (name = '') => `"${name.replaceAll('\n', ', ')}"`;
const isCurrent = ({ validFrom, validTo }: X509Certificate) =>
  Date.parse(validFrom) <= Date.now() && Date.now() <= Date.parse(validTo);

/** Reports each certificate once, with all the places that have it. */
function checkDates({ tls, call }: Survey, ports: readonly Shown[]): Remark[] {
  const chains = [...ports, { url: call.globals.cert, chain: parseCertificates(tls?.cert), flag: '--cert' }];
  const leaves = chains.flatMap(({ chain }) => chain.slice(0, 1));
  // A bundle may hold authorities that are out of use.
  const bundle = parseCertificates(tls?.ca).filter(
    (certificate, _, all) =>
      all.length === 1 || chains.some(({ chain }) => chain.at(-1)?.checkIssued(certificate)),
  );
  const all = [...leaves, ...chains.flatMap(({ chain }) => chain), ...bundle];
  return [...new Map(all.map((certificate) => [certificate.fingerprint256, certificate])).values()].flatMap(
    (certificate) => {
      const from = new Date(certificate.validFrom);
      const to = new Date(certificate.validTo);
      const holders = chains.filter(({ chain }) => chain[0]?.raw.equals(certificate.raw));
      const what = holders.length
        ? `The certificate of ${holders.map(({ url }) => url).join(' and ')}`
        : `The authority ${describeName(certificate.subject)}`;
      if (Date.now() < from.getTime()) {
        const remedy = 'Set the clocks of this machine and of the one that signed it, and issue it again.';
        return { problem: `${what} is not valid before ${from.toISOString()}.`, remedy };
      }
      if (to.getTime() - Date.now() > call.flags['min-validity'].ms) return [];
      const flags = [...new Set(holders.map(({ flag }) => flag))].join(' and ');
      const remedy = flags
        ? `Replace the file of ${flags} by a new certificate. ${RENEW}`
        : 'Make a new authority, add it to --cacert and --trusted-ca-file (for peers, --peer-trusted-ca-file), and then ' +
          'issue all its certificates again. On an installed cluster, `musterd cert rotate` does that.';
      return {
        problem: `${what} ${isCurrent(certificate) ? 'expires' : 'expired'} at ${to.toISOString()}.`,
        remedy,
      };
    },
  );
}

/** As in the alert, connected clients count first, because one that has left may have shown a renewed certificate elsewhere. */
function checkClients({ endpoints, tls, call }: Survey): Remark[] {
  const samples = endpoints.flatMap(({ metrics }) => [...(metrics ?? [])]);
  const shown = samples.flatMap(([series, seconds]) => {
    const [, kind, user] = EXPIRY.exec(series) ?? [];
    return kind ? { kind, user, toMs: 1000 * seconds } : [];
  });
  const [own] = parseCertificates(tls?.cert);
  const remarks = [...new Set(shown.map(({ user }) => user))].flatMap((user) => {
    const all = shown.filter((client) => client.user === user).sort((a, b) => a.toMs - b.toMs);
    const toMs = (all.find(({ kind }) => kind === 'client') ?? all.at(-1))?.toMs ?? 0;
    const isOwn = own?.subject.split('\n').includes(`CN=${user}`) && Date.parse(own.validTo) === toMs;
    if (isOwn || toMs - Date.now() > call.flags['min-validity'].ms) return [];
    const problem = `The certificate of the client ${user} ${toMs < Date.now() ? 'expired' : 'expires'} at ${new Date(toMs).toISOString()}.`;
    return { problem, remedy: `Give all its hosts a new one. ${RENEW} ${user}` };
  });
  const unchecked = endpoints.filter(hidesClients).map(({ url }) => ({
    reason: `${url} names its clients only to a login that may read all services.`,
  }));
  return [...remarks, ...unchecked];
}

/** Whether a server takes clients' certificates, and has not said which. An earlier release does not tell when it has none. */
function hidesClients({ metrics }: SurveyedEndpoint): boolean {
  const series = [...(metrics?.keys() ?? [])].join('\n');
  const hasTold = metrics?.has('muster_certificate_clients') || series.includes('client",subject=');
  return series.includes('port="client",kind="authority"') && !hasTold;
}

function isNamed(url: string, [leaf]: readonly X509Certificate[]): boolean {
  return !leaf || checkHost(parseEndpoint(url).host, leaf.toLegacyObject()) === undefined;
}

function checkName({ url, chain, flag }: Shown): Remark[] {
  const [leaf] = chain;
  // Peers do not verify the certificates of --peer-auto-tls.
  if (isNamed(url, chain) || (flag === '--peer-cert-file' && leaf?.subject === leaf?.issuer)) return [];
  const { host } = parseEndpoint(url);
  const problem = `The certificate of ${url} is not for ${host}, but for ${leaf?.subjectAltName ?? 'no host'}.`;
  const remedy = `Issue the certificate of ${flag} with ${host} as a subject alternative name, or use a name that it has.`;
  return [{ problem, remedy }];
}

function checkTrust({ tls, call }: Survey, { url, probe, status }: SurveyedEndpoint): Remark[] {
  const { chain, verifyError, outcome } = probe;
  if (verifyError && !DATE_ERRORS.includes(verifyError) && !tls?.insecureSkipVerify) {
    const issuer = describeName(chain.at(-1)?.issuer);
    const problem = `The certificate of ${url} from ${issuer} is not trusted here (${verifyError}).`;
    const remedy =
      "Name that authority's file in --cacert or MUSTER_CACERT, or renew the member's --cert-file.";
    return [{ problem, remedy }];
  }
  const own = parseCertificates(tls?.cert);
  // A refusal for a date has its finding already.
  if (outcome !== 'refused' || status || ![...own, ...chain].every(isCurrent)) return [];
  if (own.length === 0) {
    const remedy = 'Give one with --cert and --key, or MUSTER_CERT and MUSTER_KEY.';
    return [{ problem: `${url} admits no client without a certificate.`, remedy }];
  }
  const remedy =
    "Use one that its --trusted-ca-file has signed. Its log has the reason, under 'rejected connection'.";
  return [{ problem: `${url} refuses the certificate ${call.globals.cert}.`, remedy }];
}
