/** Zooms and pans the picture. d3-zoom handles the wheel, the mouse and fingers. */
import { select } from 'd3-selection';
import { zoom, zoomTransform } from 'd3-zoom';
import { type Box, type MapLayout, NODE_HEIGHT } from './layout.ts';

/** From this scale on, names are easy to read. */
const SCALE_LEGIBLE = 0.8;
/** Below this scale, details give way to larger names. */
const SCALE_FAR = 0.55;
/** A small picture is enlarged only this far, unless the reader zooms. */
const SCALE_FITTED_MAX = 1.15;
const SCALE_MAX = 2;
const ZOOM_STEP = 1.4;
const PAN_STEP = 80;

export class Viewport {
  readonly #frame;
  readonly #zoom = zoom<SVGSVGElement, unknown>().clickDistance(4);
  /** Once the reader has moved the picture, news no longer moves it. */
  #isMoved = false;

  constructor(frame: SVGSVGElement, picture: SVGGElement) {
    this.#zoom.on('zoom', ({ transform, sourceEvent }) => {
      picture.setAttribute('transform', String(transform));
      picture.classList.toggle('far', transform.k < SCALE_FAR);
      if (sourceEvent) this.#isMoved = true;
    });
    this.#frame = select(frame).call(this.#zoom);
  }

  /** Adapts to a new layout or size. It shows everything, unless the reader has moved the picture. */
  frame({ width, height }: MapLayout): void {
    const { clientWidth, clientHeight } = this.#frame.node() as SVGSVGElement;
    const fitted = Math.min(SCALE_FITTED_MAX, clientWidth / width, clientHeight / height);
    this.#zoom.scaleExtent([fitted, SCALE_MAX]).translateExtent([
      [0, 0],
      [width, height],
    ]);
    if (this.#isMoved) return void this.#zoom.scaleBy(this.#frame, 1);
    this.press('0');
    this.#isMoved = false;
  }

  /** Brings a node to the middle at a legible size, as far as the picture's borders allow. */
  show({ x, y, width }: Box): void {
    this.#zoom.scaleTo(this.#frame, Math.max(SCALE_LEGIBLE, this.#getScale()));
    this.#zoom.translateTo(this.#frame, x + width / 2, y + NODE_HEIGHT / 2);
    this.#isMoved = true;
  }

  /** Does what a key stands for, and returns false if it stands for nothing. */
  press(key: string): boolean {
    const factor = { '+': ZOOM_STEP, '=': ZOOM_STEP, '-': 1 / ZOOM_STEP, 0: 0 }[key];
    const step = PAN_STEP / this.#getScale();
    const x = { ArrowLeft: step, ArrowRight: -step }[key];
    const y = { ArrowUp: step, ArrowDown: -step }[key];
    // A factor of 0 ends at the smallest scale, at which everything fits.
    if (factor !== undefined) this.#zoom.scaleBy(this.#frame, factor);
    else if (x || y) this.#zoom.translateBy(this.#frame, x ?? 0, y ?? 0);
    else return false;
    this.#isMoved = true;
    return true;
  }

  #getScale(): number {
    return zoomTransform(this.#frame.node() as SVGSVGElement).k;
  }
}
