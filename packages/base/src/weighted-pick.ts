/** Picks an item with a probability in proportion to its weight, which must be positive. `draw` is uniform in [0, 1). */
export function pickByWeight<T extends { readonly weight: number }>(
  items: readonly T[],
  draw: number,
): T | undefined {
  let left = draw * items.reduce((sum, { weight }) => sum + weight, 0);
  for (const item of items) {
    left -= item.weight;
    if (left < 0) return item;
  }
  // Rounding can leave a remainder after the last item.
  return items.at(-1);
}
