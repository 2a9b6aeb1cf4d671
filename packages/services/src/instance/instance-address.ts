/** Validates the addresses of instances, which clients will connect to and pass to other programs. */
import { withBrackets } from '@muster/base';
import { PLAIN_HOST, PLAIN_URL, parseUrl, URL_BEGINS } from '@muster/contract';

/** These schemes act on the caller's own machine instead of naming a network location, or make curl send raw bytes. */
const UNSAFE_SCHEMES = /^(?:file|javascript|gophers?|dict|telnet):/i;
/** In `curl $(musterd url orders)` a space ends the URL and begins an option. */
const SPACE_OR_CONTROL = /[\s\p{C}]/u;
/** A leading dash is an option. A shell or curl can expand a pattern at the start to an option or a local scheme. */
const OPTION_OR_PATTERN = /^(?:-|[^:/]*[*?{[])/;
/** Browsers and Node end the host at a backslash, and other parsers do not. */
const BACKSLASH_BEFORE_PATH = /^(?:[^:/]*:\/+)?[^/?#]*\\/;
const BRACKETED_IPV6 = /^\[[\da-f]*:[\da-f:.]+(?:%\w+)?\]/i;

export function isInstanceUrl(url: string): boolean {
  if (PLAIN_URL.test(url)) return true;
  return URL_BEGINS.test(url) && parseUrl(url) !== undefined && isHarmless(url);
}

/** Whether a stored URL or address is safe to hand out. A direct write to the store bypasses validation. */
export function isHarmless(location: string): boolean {
  if (OPTION_OR_PATTERN.test(location) && !BRACKETED_IPV6.test(location)) return false;
  return (
    !UNSAFE_SCHEMES.test(location) &&
    !SPACE_OR_CONTROL.test(location) &&
    !BACKSLASH_BEFORE_PATH.test(location)
  );
}

/** Whether the address can be the host of a URL. */
export function isInstanceHost(address: string): boolean {
  if (PLAIN_HOST.test(address)) return true;
  const [host = ''] = address.split('%');
  const isOne = !/[\s\p{C}/\\?#@[\]]/u.test(address);
  const url = `http://${withBrackets(host)}/`;
  return isOne && isHarmless(address) && parseUrl(url) !== undefined;
}
