/** Counts this broker's requests by method and outcome. */
import { LatencyHistogram } from '../../../base/latency-histogram.ts';

export class MethodCounts {
  succeeded = 0;
  /** The number of failed requests for each error code, as on the wire. */
  readonly failed = new Map<number, number>();
  /** The time from request to response, for unary calls. */
  readonly latencies = new LatencyHistogram();
  /** The number of unanswered unary calls. */
  inFlight = 0;

  completed(error: { readonly code: number } | undefined): void {
    if (error === undefined) this.succeeded++;
    else this.failed.set(error.code, (this.failed.get(error.code) ?? 0) + 1);
  }
}

export class RequestCounts {
  /** The counts of each method, keyed by `Service/Method`. The protocol bounds the number of keys. */
  readonly methods = new Map<string, MethodCounts>();
  /** The time from arrival to commit, except for batches with acks=none. */
  readonly commits = new LatencyHistogram();
  /** The number of responses that asked a producer to pause. */
  producePauses = 0;
  /**
   * The same counts as {@link methods}, by service and then by method. Building a combined key would cost more than counting the request.
   */
  readonly #byService = new Map<string, Map<string, MethodCounts>>();

  of({ name, parent }: { readonly name: string; readonly parent: { readonly name: string } }): MethodCounts {
    const known = this.#byService.get(parent.name)?.get(name);
    if (known !== undefined) return known;
    const counts = new MethodCounts();
    this.methods.set(`${parent.name}/${name}`, counts);
    this.#byService.getOrInsertComputed(parent.name, () => new Map()).set(name, counts);
    return counts;
  }
}
