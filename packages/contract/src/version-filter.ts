const CARET_RANGE = /^\^v?\d{1,9}(\.\d{1,9}){0,3}(-[\w.-]+)?(\+[\w.-]+)?$/;
/** The other ranges of npm and its like, such as `~2.1`, `>=2`, `2.x`, `1 || 2` and `1 - 2`. */
const OTHER_RANGE = /^[\^~<>=!]|^v?(\d+\.)+x(\.x)*$|\*|\|\|| - /i;

/** Describes the input of `isVersionFilter` in error messages. */
export const VERSION_FILTER_EXPECTED = 'an exact version or a caret range such as ^2.1';

/** A version can be any text, so an unsupported range would pass for an exact version and select nothing. */
export function isVersionFilter(text: string): boolean {
  return CARET_RANGE.test(text) || !OTHER_RANGE.test(text);
}
