/**
 * Checks the messages that a replica sends. Each must follow from the replica's state, and what it promises must be durable when it is sent
 * (hazards B01, B04).
 */
import type { ActionName } from './actions.ts';
import { must } from './rejected.ts';
import type { SpecReplica } from './replica.ts';
import type { TraceMessage } from './trace.ts';

/** The number of older terms and writes that are remembered. */
const MOST = 4096;

/** A replica's past actions that entitle it to send a message, possibly later. */
export class Promises {
  /** Terms that it led. */
  readonly led = new Set<number>();
  /** The end of its log in each campaign, by term. */
  readonly #campaigns = new Map<string, string>();
  /** For each accepted entry, by term and index: the write that must be durable before it is acknowledged. */
  readonly #accepted = new Map<string, number>();
  readonly #said = new Map<string, boolean>();
  /** By term. */
  readonly #votes = new Map<string, number>();

  campaigns(term: number, pre: boolean, lastIndex: number, lastTerm: number): void {
    remember(this.#campaigns, `${term} ${pre}`, `${lastIndex} ${lastTerm}`);
  }

  accepts(term: number, index: number, write: number): void {
    remember(this.#accepted, `${term} ${index}`, write);
  }

  votes(term: number, to: number): void {
    remember(this.#votes, String(term), to);
  }

  mayReject(leader: number): void {
    this.#may(`reject ${leader}`);
  }

  mayGrantPreVote(to: number, term: number): void {
    this.#may(`pre-vote ${to} ${term}`);
  }

  mayAnswerHeartbeat(to: number, term: number, context: number): void {
    this.#may(`heartbeat ${to} ${term} ${context}`);
  }

  mayPull(term: number): void {
    this.#may(`pull ${term}`);
  }

  mayServe(to: number): void {
    this.#may(`serve ${to}`);
  }

  #may(what: string): void {
    remember(this.#said, what, true);
  }

  has(what: string): boolean {
    return this.#said.has(what);
  }

  votedFor(term: number): number | undefined {
    return this.#votes.get(String(term));
  }

  campaignOf(term: number, pre: boolean): string | undefined {
    return this.#campaigns.get(`${term} ${pre}`);
  }

  writeOf(term: number, index: number): number | undefined {
    return this.#accepted.get(`${term} ${index}`);
  }
}

/** Returns the action that allows the message to be sent. */
export function checkSent(replica: SpecReplica, message: TraceMessage): ActionName {
  const { promises, disk, id, term } = replica;
  must(message.from === id && message.to !== id, 'sent in the name of another');
  // A pre-vote names a future term, and a granting response repeats that term.
  const isGranted = message.type === 'voteResponse' && message.pre && message.granted;
  const isPreVote = message.type === 'vote' && message.pre;
  must(isGranted || message.term <= term + (isPreVote ? 1 : 0), () => `sent at term ${message.term} in term ${term}`);
  switch (message.type) {
    case 'vote': {
      const { pre, lastIndex, lastTerm } = message;
      must(
        promises.campaignOf(message.term, pre) === `${lastIndex} ${lastTerm}`,
        () => `asks for votes of term ${message.term} without a campaign, or with another log`,
      );
      must(pre || disk.binds(message.term, id), () => `campaigns at term ${message.term} before its own vote is durable`);
      return pre ? 'SendPreVoteRequest' : 'SendVoteRequest';
    }
    case 'voteResponse': {
      if (!message.granted) return 'SendRefusal';
      if (message.pre) {
        must(promises.has(`pre-vote ${message.to} ${message.term}`), 'grants a pre-vote to a log that is behind');
        return 'SendPreVote';
      }
      must(
        promises.votedFor(message.term) === message.to && disk.binds(message.term, message.to),
        () => `votes for ${message.to} in term ${message.term} before that is durable`,
      );
      return 'SendVote';
    }
    case 'append':
      return sentAppend(replica, message);
    case 'heartbeat':
      must(promises.led.has(message.term), () => `a heartbeat of term ${message.term}, which it does not lead`);
      if (message.over > 0) endsProbation(replica, message);
      must(
        message.commit <=
          Math.max(replica.followers.match.get(message.to) ?? 0, replica.followers.probations.get(message.to)?.match ?? 0) &&
          message.commit <= replica.commit,
        () => `a heartbeat commits ${message.commit} ahead`,
      );
      return 'SendHeartbeat';
    case 'appendResponse': {
      if (message.rejected) {
        must(promises.has(`reject ${message.to}`), 'rejects what it was never sent');
        return 'SendRejection';
      }
      const write = promises.writeOf(message.term, message.matchIndex);
      must(
        write !== undefined,
        () => `acknowledges ${message.matchIndex} to the leader of term ${message.term}, whose log it never matched there`,
      );
      must(disk.isWritten(write), () => `acknowledges ${message.matchIndex} before it is durable`);
      return 'SendAcknowledgement';
    }
    case 'heartbeatResponse':
      must(promises.has(`heartbeat ${message.to} ${message.term} ${message.readContext}`), 'answers a heartbeat that it never got');
      return 'SendHeartbeatAnswer';
    case 'timeoutNow':
      must(promises.led.has(message.term), 'tells another to campaign in a term that it does not lead');
      return 'SendTimeoutNow';
    case 'pull':
      must(promises.has(`pull ${message.term}`), 'pulls though it did not lose for its log');
      return 'SendPull';
    case 'pullResponse':
      must(promises.has(`serve ${message.to}`), 'sends what nobody pulled');
      return 'SendPullAnswer';
  }
}

/** A leader sends entries from its log. A deposed leader may still repeat what it sent before. */
function sentAppend(replica: SpecReplica, message: Extract<TraceMessage, { type: 'append' }>): ActionName {
  const { term, role, log, commit, promises } = replica;
  must(promises.led.has(message.term), () => `an append of term ${message.term}, which it does not lead`);
  if (role === 'leader' && term === message.term) {
    must(
      message.prevIndex <= log.last && log.termAt(message.prevIndex) === message.prevTerm,
      () => `an append after entry ${message.prevIndex} of term ${message.prevTerm}, which it has not`,
    );
    for (const { index, term: of } of message.entries)
      must(log.termAt(index) === of, () => `sends entry ${index} of term ${of}, which it has not`);
    must(message.commit <= commit, () => `an append commits ${message.commit}, and ${commit} is committed`);
  }
  return 'SendAppend';
}

function remember<T>(map: Map<string, T>, key: string, value: T): void {
  map.delete(key);
  map.set(key, value);
  if (map.size <= MOST) return;
  const [oldest] = map.keys();
  if (oldest !== undefined) map.delete(oldest);
}

/** A replica is known to have everything that it may have acknowledged only once it has an entry that committed without it. */
function endsProbation({ commit, followers }: SpecReplica, { to, over }: Extract<TraceMessage, { type: 'heartbeat' }>): void {
  const probation = followers.probations.get(to);
  must(probation?.number === over, () => `ends a probation of ${to} that it knows nothing of`);
  const { mark, match } = probation;
  must(
    commit >= mark && match >= mark,
    () => `ends a probation of ${to} too early: ${JSON.stringify(probation)}, committed up to ${commit}`,
  );
  probation.told = true;
}
