/** The release whose documents are tried, and what its users were told to change. */

export const COMMIT = '28890b87';

/** These runners are written for a page that has been rewritten since. Each is replaced by the file that the release had. */
export const EARLIER_RUNNERS: Readonly<Record<string, string>> = {
  'test/interop/docs/readme-suite.ts': 'test/interop/browser/readme-suite.ts',
};

/** An edit of an example, without which it fails. */
export type UpgradeStep = {
  /** The page, or a file of `apps/examples`. */
  readonly file: string;
  /** A text that occurs once in the file. */
  readonly from: string;
  /** What replaces it. */
  readonly to: string;
  /** The words with which CHANGELOG.md asks for the edit. */
  readonly changelog: string;
};

export const UPGRADE_STEPS: readonly UpgradeStep[] = [
  {
    file: 'apps/examples/live-settings/muster.yaml',
    from: '\n  edge:\n',
    to: '\n  edge:\n    trial: health\n',
    changelog: 'set `trial: health` in its service',
  },
];
