/** Who asks a broker for something, whatever protocol it speaks. */
export interface Caller {
  /** Who it proved to be, as in Kafka: `User:ANONYMOUS` where nobody asked. */
  readonly principal: string;
  /** It logged in with a delegation token, so it can't make or renew one. */
  readonly byDelegationToken?: boolean;
  /** The address that it calls from, as `plainAddress` writes it. */
  readonly host: string;
  /** What it calls itself; empty: it does not say. */
  readonly clientId: string;
  /** The name of the listener that it came in on: answers carry the addresses that brokers have on this one. */
  readonly listener: string;
}
