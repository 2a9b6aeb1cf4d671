/** The most bytes of a text, and also of its value as JSON. Each fits into one request to the store. */
export const CONFIG_BYTES_MAX = 1024 * 1024;

/** The deepest nesting of objects and lists. */
export const DEPTH_MAX = 100;
