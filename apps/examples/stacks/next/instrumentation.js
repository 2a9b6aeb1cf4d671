export async function register() {
  if (process.env.NEXT_RUNTIME !== 'nodejs') return;
  const { muster } = await import('./lib/muster.js');
  // Next.js serves nothing until this function returns, so it does not wait for the registry.
  muster.services.register({ name: 'web', port: Number(process.env.PORT) }).catch(console.error);
}
