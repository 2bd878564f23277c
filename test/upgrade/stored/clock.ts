/**
 * The dates of the stored clusters. All processes that write or open one run on a shifted clock, so that retention, expiry and due times
 * do not depend on the day of the test.
 */

/** When the writing of each cluster began. It takes less than five minutes. */
export const WRITTEN_AT = Date.UTC(2027, 0, 4, 12, 1);
/** When the tests open a cluster. */
export const OPENED_AT = Date.UTC(2027, 0, 4, 12, 31);

/** Shifts `Date` in the calling thread. Its source is also sent to other processes, so it must use nothing outside of itself. */
function shiftDate(byMs: number): void {
  const { now } = Date;
  const shifted = () => now() + byMs;
  globalThis.Date = new Proxy(Date, {
    get: (real, key) => (key === 'now' ? shifted : Reflect.get(real, key)),
    construct: (real, values, target) => Reflect.construct(real, values.length === 0 ? [shifted()] : values, target),
  });
}

/** Lets this process's clock run on from a time, until it is disposed. */
export class ShiftedClock implements Disposable {
  /** The option of Node that gives a child process the same clock. */
  readonly nodeOption: string;
  readonly #real = Date;

  constructor(nowMs: number) {
    const byMs = nowMs - Date.now();
    shiftDate(byMs);
    this.nodeOption = `--import=data:text/javascript,${encodeURIComponent(`(${shiftDate})(${byMs})`)}`;
  }

  [Symbol.dispose](): void {
    globalThis.Date = this.#real;
  }
}
