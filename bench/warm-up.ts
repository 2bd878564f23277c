/** Warms a system up until its rates have stopped rising. Every comparison with another system does this first, for both sides. */
import { median, sum } from './figures.ts';

/** The default upper bound. Kafka needs about two minutes on two cores, and the rule needs up to two more to see that. */
export const MAX_WARM_UP_SECONDS = 360;

/** A JVM's rate rises in steps, so a window must be longer than the plateaus between them. */
const WINDOW_SECONDS = 60;
/** The median of three ignores one outlier. */
const MIN_WINDOW_SAMPLES = 3;
/** A smaller rise cannot be told from noise. */
const TOLERANCE = 1.05;

/** One run of the load. Every sample of a warm-up has the same rates, in the same order. Higher is faster. */
export interface Sample {
  readonly seconds: number;
  readonly rates: readonly number[];
}

/** Whether, for every rate, the median of the last minute is at most 5% above the median of the minute before. */
export function hasStoppedRising(samples: readonly Sample[], windowSeconds = WINDOW_SECONDS): boolean {
  const last = lastWindow(samples, windowSeconds);
  const previous = last && lastWindow(samples.slice(0, -last.length), windowSeconds);
  if (last === undefined || previous === undefined) return false;
  const medianOf = (window: readonly Sample[], at: number) => median(window.map(({ rates }) => rates[at] ?? Number.NaN));
  return (last[0]?.rates ?? []).every((_, at) => medianOf(last, at) <= TOLERANCE * medianOf(previous, at));
}

/** Returns undefined if the samples do not fill a window. */
function lastWindow(samples: readonly Sample[], windowSeconds: number): readonly Sample[] | undefined {
  for (let count = MIN_WINDOW_SAMPLES; count <= samples.length; count++) {
    const window = samples.slice(-count);
    if (sum(window.map(({ seconds }) => seconds)) >= windowSeconds) return window;
  }
  return undefined;
}

export interface WarmUp {
  /** No further run starts after this time. */
  readonly maxSeconds: number;
  /** Replaces the minute of the rule. Never shorten it for a JVM. */
  readonly windowSeconds?: number | undefined;
  /** Receives one line with the outcome. */
  readonly print: (line: string) => void;
  readonly nowMs?: () => number;
}

/** Repeats `run`, which returns the rates that it reached, until they have stopped rising or the time is up. It runs at least once. */
export async function warmUp(
  system: string,
  run: () => Promise<readonly number[]>,
  { maxSeconds, windowSeconds, print, nowMs = () => performance.now() }: WarmUp,
): Promise<void> {
  const samples: Sample[] = [];
  const elapsed = () => sum(samples.map(({ seconds }) => seconds));
  do {
    const startMs = nowMs();
    const rates = await run();
    samples.push({ seconds: (nowMs() - startMs) / 1000, rates });
  } while (!hasStoppedRising(samples, windowSeconds) && elapsed() < maxSeconds);
  const outcome = hasStoppedRising(samples, windowSeconds) ? 'warm after' : 'NOT WARM at the limit, after';
  const curve = samples.map(({ rates }) => rates.map(Math.round).join('/')).join(' ');
  print(`${system}: ${outcome} ${Math.round(elapsed())} s (rates: ${curve})`);
}
