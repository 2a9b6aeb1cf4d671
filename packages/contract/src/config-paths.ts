const PLAIN_NAME = /^[\p{L}\p{N}_$@/:-]+$/u;

/** These characters would move a terminal's cursor, or could not be seen. */
const INVISIBLE = /[\p{C}\p{Zl}\p{Zp}]/gu;

/**
 * Extends a path such as `limits.rate` or `hosts[0]`. Any name but a plain one is quoted, as in `labels["app.kubernetes.io"]`,
 * so that no two places have the same path. The path of the whole value is empty.
 */
export function extendPath(path: string, step: string | number): string {
  if (typeof step === 'number') return `${path}[${step}]`;
  if (!PLAIN_NAME.test(step)) return `${path}[${quote(step)}]`;
  return path === '' ? step : `${path}.${step}`;
}

/** Writes a JSON string that consists of visible characters and spaces. */
export function quote(text: string): string {
  return JSON.stringify(text).replace(INVISIBLE, escapeAsUtf16);
}

export function escapeAsUtf16(text: string): string {
  const units = text.split('').map((unit) => unit.charCodeAt(0).toString(16).padStart(4, '0'));
  return units.map((unit) => `\\u${unit}`).join('');
}
