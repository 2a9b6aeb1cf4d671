/** Why some examples have no runner. */
import { type Block, type Selection, selects } from './blocks.ts';

const REASONS: Readonly<Record<string, Selection>> = {
  'are commands for developers of the repository, not for users': {
    '{CONTRIBUTING,docs/internals/testing}.md': /^sh/,
    'README.md': /^sh\nnpm start/,
  },
  'need a Docker engine': {
    'docs/operating/{containers,gateway}.md': /^sh\ndocker run/,
    'docs/operating/programs.md': /build: \.\/orders/,
  },
  'need a Kubernetes cluster with nodes': {
    'apps/musterd/deploy/chart/README.md': /kubectl delete pod/,
    'docs/guide/kubernetes.md': /--wait-for-jobs|kubectl exec/,
  },
  "configure a program that the tests lack, and name nothing of Muster's but an address and the domain": {
    'docs/guide/consul.md': /^properties/,
    'docs/guide/dns.md': /^(dnsmasq|unbound|named|ini)\n/,
    'docs/guide/kubernetes.md': /^corefile/,
  },
  "prepare the tools of another language, and name nothing of Muster's": {
    'apps/examples/{django-notes,polyglot-shop}/README.md': /^sh\npython3 -m venv/,
  },
};

export function findReason(block: Block): string | undefined {
  return Object.entries(REASONS).find(([, selection]) => selects(selection, block))?.[0];
}
