/** Counts this broker's requests by method and outcome. */
import { LatencyHistogram } from '../../base/latency-histogram.ts';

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

  of({ name, parent }: { readonly name: string; readonly parent: { readonly name: string } }): MethodCounts {
    const method = `${parent.name}/${name}`;
    let counts = this.methods.get(method);
    if (counts === undefined) {
      counts = new MethodCounts();
      this.methods.set(method, counts);
    }
    return counts;
  }
}
