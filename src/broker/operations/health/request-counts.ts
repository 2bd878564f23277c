/** Counts this broker's requests by method and outcome. */
import { LatencyHistogram } from '../../../base/latency-histogram.ts';

export class MethodCounts {
  succeeded = 0;
  /** By error code, as on the wire. */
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
  /** Keyed by `Service/Method`, so the protocol bounds the size. */
  readonly methods = new Map<string, MethodCounts>();
  /** The time from arrival to commit, for batches with acks=quorum. */
  readonly commits = new LatencyHistogram();
  /** The responses that asked a producer to pause. */
  producePauses = 0;
  /** The same counts as {@link methods}. To build and hash a key for each request would cost more than counting it. */
  readonly #byService = new Map<string, Map<string, MethodCounts>>();

  of({ name, parent }: { readonly name: string; readonly parent: { readonly name: string } }): MethodCounts {
    const known = this.#byService.get(parent.name)?.get(name);
    if (known !== undefined) return known;
    const counts = new MethodCounts();
    this.methods.set(`${parent.name}/${name}`, counts);
    this.#byService.set(parent.name, (this.#byService.get(parent.name) ?? new Map()).set(name, counts));
    return counts;
  }
}
