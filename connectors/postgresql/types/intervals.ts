/** Intervals, as a session with IntervalStyle=postgres prints them. */
import { type Codec, logical, UnfitValueError } from '../../common/debezium/codec.ts';
import { requireInt64 } from '../../common/debezium/times.ts';
import type { Config } from '../config.ts';

/** A twelfth of 365.25 days, as in Debezium. */
const MONTH_SECONDS = 2_629_800n;
const INTERVAL = /^(?:(\S+) years? ?)?(?:(\S+) mons? ?)?(?:(\S+) days? ?)?(?:([+-]?)(\d+):(\d+):(\d+)(?:\.(\d+))?)?$/;

export function intervalCodec(mode: NonNullable<Config['interval.handling.mode']>): Codec {
  const read = (text: string) => {
    const parts = INTERVAL.exec(text);
    if (parts === null && mode === 'string') return text;
    if (parts === null) throw new UnfitValueError('an infinite interval. Set interval.handling.mode=string.');
    const [, years = '0', months = '0', days = '0', sign = '', hours = '0', minutes = '0', seconds = '0', fraction = ''] = parts;
    const factor = sign === '-' ? -1n : 1n;
    const y = BigInt(years);
    const mo = BigInt(months);
    const d = BigInt(days);
    const h = factor * BigInt(hours);
    const mi = factor * BigInt(minutes);
    const micros = factor * BigInt(seconds + fraction.padEnd(6, '0'));
    if (mode === 'string') return `P${y}Y${mo}M${d}DT${h}H${mi}M${micros < 0n ? '-' : ''}${Number(seconds)}${fraction && `.${fraction}`}S`;
    return requireInt64(
      ((y * 12n + mo) * MONTH_SECONDS + ((d * 24n + h) * 60n + mi) * 60n) * 1_000_000n + micros,
      'interval.handling.mode=string',
    );
  };
  return {
    schema: mode === 'string' ? logical('string', 'time.Interval') : logical('int64', 'time.MicroDuration'),
    zero: '00:00:00',
    read,
  };
}
