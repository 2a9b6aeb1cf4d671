/** A request names its lane in the header `baggage` (https://www.w3.org/TR/baggage/), which OpenTelemetry passes on. */

const LANE = /(?:^|,)[ \t]*muster-lane[ \t]*=[ \t]*([^,; \t]*)/;
const isLaneMember = (member: string) => LANE.test(member);

/** Returns the lane in a `baggage` header, or `undefined` if the header names no lane. An empty lane asks for the ordinary instances. */
export const readLane = (baggage: string | undefined): string | undefined =>
  baggage === undefined ? undefined : LANE.exec(baggage)?.[1];

/** Returns a `baggage` header with the given lane, or without a lane for `undefined`. The header's other members stay. */
export function replaceLane(baggage: string | undefined, lane: string | undefined): string {
  const others = (baggage ?? '').split(',').filter((member) => member.trim() !== '' && !isLaneMember(member));
  return (lane === undefined ? others : [...others, `muster-lane=${lane}`]).join();
}
