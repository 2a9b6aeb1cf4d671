/** The manifests of `musterd init kubernetes` are the chart, rendered. `node test/interop/cluster/chart/manifests.ts` writes them anew. */
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { HELM, renderChart } from './helm.ts';

export const MANIFESTS = fileURLToPath(
  new URL('../../../../apps/musterd/deploy/kubernetes.yaml', import.meta.url),
);
const VALUES = fileURLToPath(new URL('./kubernetes-values.yaml', import.meta.url));

const HEAD = `# Three members as a StatefulSet, in the namespace muster. The secrets muster-client-tls and muster-peer-tls have ca.crt,
# tls.crt and tls.key, as cert-manager writes them, for servers and for clients, valid for
# *.muster-headless.muster.svc.cluster.local and muster.muster.svc.cluster.local. When they are renewed, the members take
# the new files by themselves. This is Muster's Helm chart with some of its values; \`musterd init helm\` writes the chart.
#
# muster-peer-tls needs an issuer of its own, which signs for nobody else: whoever has a certificate of its authority can
# write anything.
#
# The secret muster-secrets-key has the key that encrypts secrets. No backup has it, so keep the file:
#   openssl rand -hex 32 > secrets-key
#   kubectl create secret generic muster-secrets-key --namespace muster --from-file=keys=secrets-key
#
# A container of yours finds the members by MUSTER_ENDPOINTS=https://muster.muster.svc.cluster.local:2379, and by the files that
# MUSTER_CACERT, MUSTER_CERT and MUSTER_KEY name. It registers the address of its pod (status.podIP), never localhost.
`;

export function renderManifests(): string {
  const text = renderChart(['-f', VALUES], { release: 'muster', namespace: 'muster' });
  // What tells who made them is not so here.
  return HEAD + text.replace(/^ *(helm\.sh\/chart|app\.kubernetes\.io\/managed-by): .*\n/gm, '');
}

if (import.meta.main && HELM) writeFileSync(MANIFESTS, renderManifests());
