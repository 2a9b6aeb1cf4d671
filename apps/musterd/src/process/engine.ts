import { useCompileCache } from '@muster/server/compile-cache';

/** Sets V8 up before a command's modules are loaded: for little memory beside the user's programs, and otherwise for a quick start. */
export async function configureEngine(firstWord = ''): Promise<void> {
  // Any other flag in the first place is one for the project's registry.
  const isProject = firstWord === 'up' || firstWord === '' || /^-(?!-version$|-?h(elp)?$)/.test(firstWord);
  const isSidecar = firstWord === 'proxy' || firstWord === 'run';
  if (!isProject && !isSidecar) return useCompileCache();

  const { limitMemory, PROJECT_POLICY, SIDECAR_POLICY } = await import('@muster/process/memory');
  limitMemory(isProject ? PROJECT_POLICY : SIDECAR_POLICY);

  // The cache takes 3 MB, which is worth it only if the cache spares Node stripping the types.
  if (import.meta.url.endsWith('.ts')) useCompileCache();
}
