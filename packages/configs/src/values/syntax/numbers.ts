import { JsonText } from '@muster/contract';

/** Converting more digits than these to base ten would take long. */
const OTHER_BASE_DIGITS_MAX = 1000;

const DECIMAL = /^([-+]?)0*(\d*)(?:\.(\d*))?([eE].*)?$/;

/** Respells a valid number of YAML or TOML for JSON, with all of its digits. `refuse` gets the cause if JSON cannot hold it. */
export function toJsonNumber(written: string, refuse: (cause: string) => never): JsonText {
  if (/inf$/i.test(written)) refuse('JSON cannot hold infinity: put it in quotes, or write a large number');
  if (/nan$/i.test(written)) refuse('JSON cannot hold NaN: put it in quotes');

  if (/^0[xob]/.test(written)) {
    if (written.length > OTHER_BASE_DIGITS_MAX + 2)
      refuse(`a number that is not decimal may have ${OTHER_BASE_DIGITS_MAX} digits: put it in quotes`);
    return new JsonText(String(BigInt(written)));
  }

  const [, sign, whole, fraction, exponent = ''] = DECIMAL.exec(written) as RegExpExecArray;
  const point = fraction === undefined ? '' : `.${fraction || '0'}`;
  return new JsonText(`${sign === '-' ? '-' : ''}${whole || '0'}${point}${exponent}`);
}
