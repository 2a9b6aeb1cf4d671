/** Why some examples have no runner. */
import { type Block, type Selection, selects } from './blocks.ts';

const REASONS: Readonly<Record<string, Selection>> = {
  'are commands for developers, whose steps the changelog has': {
    '{CONTRIBUTING,docs/internals/testing}.md': /^sh/,
    'README.md': /^sh\nnpm start/,
  },
  'need a Kubernetes cluster with nodes': {
    'apps/musterd/deploy/chart/README.md': /kubectl delete pod/,
    'docs/guide/kubernetes.md': /--wait-for-jobs|kubectl exec/,
  },
};

export function findReason(block: Block): string | undefined {
  return Object.entries(REASONS).find(([, selection]) => selects(selection, block))?.[0];
}
