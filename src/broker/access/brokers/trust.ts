/**
 * Lets a broker ask the others what they trust, before it uses a renewed certificate. Its own truststore cannot tell it that, because
 * during a change of the certificate authority the brokers' truststores differ.
 */
import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/ids.ts';
import { DescribeTrustRequestSchema, DescribeTrustResponseSchema, Raft } from '../../../gen/flotilla/v1/raft_pb.ts';
import type { MetadataView } from '../../../metadata/image.ts';
import { type Connect, type UnaryHandler, unaryHandler } from '../../../rpc/types.ts';
import type { BrokerConfig } from '../../config/config.ts';
import type { SecurityConfig } from '../../config/security.ts';
import { isBrokerSubject } from './check.ts';

const TIMEOUT_MS = 3_000;

/** The certificates of one listener, in DER. */
export interface ListenerCertificates {
  /** The subject (RFC 2253) of the broker's own certificate. */
  readonly subject: string;
  /** The certificate chain, beginning with the broker's own certificate. */
  readonly chain: readonly Uint8Array[];
  /** The truststore. Empty if the broker trusts Node's authorities. */
  readonly authorities: readonly Uint8Array[];
}

/** What a broker presents and trusts on one listener, as it tells another broker that plans to renew its certificate. */
export interface ListenerTrust extends ListenerCertificates {
  readonly asksForCertificate: boolean;
  /** True if the broker would recognize a caller as another broker, if the caller's certificate had the subject in the question. */
  readonly acceptsSubject: boolean;
}

/** Another broker's answer to the question of which certificates it trusts. */
export interface PeerTrust {
  readonly brokerId: BrokerId;
  /** The certificates that the broker presents and trusts. Undefined if it is down. */
  readonly trust: ListenerTrust | undefined;
}

/**
 * Asks each other broker what it trusts on the named listener, and whether it would accept a broker certificate with this subject. Never
 * rejects.
 */
export type AskPeersForTrust = (listener: string, subject: string) => Promise<PeerTrust[]>;

/** Returns how a broker with these settings and certificates treats a caller whose certificate has the subject. */
export function trustOf(security: SecurityConfig, listener: string, own: ListenerCertificates, subject: string): ListenerTrust {
  const asksForCertificate = (security.listeners.get(listener)?.tls?.clientAuth ?? 'none') !== 'none';
  const checksSubject = asksForCertificate && security.clusterSecret === undefined;
  return { ...own, asksForCertificate, acceptsSubject: !checksSubject || isBrokerSubject(security, listener, subject, own.subject) };
}

export function describeTrustHandler(
  security: SecurityConfig,
  certificatesOf: ((listener: string) => ListenerCertificates | undefined) | undefined,
): [string, UnaryHandler] {
  return unaryHandler(Raft.method.describeTrust, async ({ listener, subject }) => {
    const own = certificatesOf?.(listener);
    if (own === undefined) return create(DescribeTrustResponseSchema);
    const trust = trustOf(security, listener, own, subject);
    return create(DescribeTrustResponseSchema, { ...trust, chain: [...trust.chain], authorities: [...trust.authorities] });
  });
}

/**
 * Builds the function that asks all other brokers which certificates they trust. The result omits brokers whose connection a certificate
 * renewal cannot break: those without TLS on the listener, and those that already refuse this broker.
 */
export function askPeersForTrust(config: BrokerConfig, metadata: Pick<MetadataView, 'image'>, connect: Connect): AskPeersForTrust {
  return async (listener, subject) => {
    const request = create(DescribeTrustRequestSchema, { listener, subject });
    const peers = [...metadata.image.brokers.values()].filter(
      ({ brokerId, peerAddress }) => brokerId !== config.nodeId && peerAddress !== '',
    );
    const answers = peers.map(async ({ brokerId, peerAddress }): Promise<PeerTrust[]> => {
      const channel = connect(peerAddress);
      try {
        const trust = await channel.unary(Raft.method.describeTrust, request, { timeoutMs: TIMEOUT_MS });
        return trust.chain.length === 0 ? [] : [{ brokerId, trust }];
      } catch (error) {
        return isRefusal(error) ? [] : [{ brokerId, trust: undefined }];
      } finally {
        channel.close();
      }
    });
    return (await Promise.all(answers)).flat();
  };
}

/** Whether the peer refused the TLS handshake or the login. Channels between brokers wrap both in a retriable error, as its cause. */
function isRefusal(error: unknown): boolean {
  const cause = error instanceof FlotillaError ? error.cause : undefined;
  return cause instanceof FlotillaError && (cause.code === 'SSL_HANDSHAKE_FAILED' || cause.code === 'NOT_A_BROKER');
}
