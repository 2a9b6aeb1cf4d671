/** Returns the first index below `count` that is not `isBefore`, or `count`. Those that are must all come first. */
export function binarySearch(count: number, isBefore: (index: number) => boolean): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
