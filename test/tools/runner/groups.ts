/**
 * The tests of `npm test` run in a few processes. Each further process would load and compile the same code again, so the
 * folders whose tests run the same code share one.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, matchesGlob } from 'node:path';

const ENTRIES = 'node_modules/.cache/muster-test-groups';

/** The folders of each process. The shortest processes start last. */
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  server: ['packages/{disk,etcd,etcd-client,http-server,http2,peer,process}', 'apps/server'],
  store: ['packages/{admission,base,contract,kv,member,raft}', 'test/suites', 'test/tools/sim/*.ts'],
  gateway: ['packages/{adapters,daemon,gateway}', 'apps/gateway'],
  clients: ['packages/{calls,grpc-resolver,probes,proxy,sdk}'],
  registry: ['packages/{configs,files,registry,services,store-access,verdicts}', 'test/tools/sim/configs'],
};
/** The process of all other files: those of the commands, the console, the supervisor, the tools and real clusters. */
const REST = 'rest';

function findGroup(file: string): string {
  const hasFile = (folder: string) => matchesGlob(file, `${folder}{,/**}`);
  return Object.keys(GROUPS).find((name) => GROUPS[name]?.some(hasFile)) ?? REST;
}

/** Returns the programs that run these test files. Paths are relative to the working folder. */
export function groupFiles(files: readonly string[]): string[] {
  mkdirSync(ENTRIES, { recursive: true });
  const suites = JSON.stringify(new URL('./suites.ts', import.meta.url));
  const members = Map.groupBy(files, findGroup);
  return [REST, ...Object.keys(GROUPS)]
    .filter((name) => members.has(name))
    .map((name) => {
      const entry = join(ENTRIES, `${name}.mjs`);
      const list = JSON.stringify(members.get(name));
      writeFileSync(entry, `import { runSuites } from ${suites};\nawait runSuites(${list});\n`);
      return entry;
    });
}

/** Returns the name of the group that a program of `groupFiles` runs. Any other path is returned as it is. */
export function groupOrFile(path: string): string {
  return dirname(path) === ENTRIES ? `the group ${basename(path, '.mjs')}` : path;
}
