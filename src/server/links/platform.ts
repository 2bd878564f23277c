/** Implements `SourcePlatform` with the broker's sockets, files and AWS identity. A broker loads this file with its first link. */

import type { Cryptography } from '../../base/cryptography.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { Secret } from '../../base/secret.ts';
import type { LinkLimits } from '../../broker/config/link-limits.ts';
import type { OpenSource } from '../../features/links/mirrors/source.ts';
import type { SourcePlatform, SourceTls } from '../../kafka/client/platform.ts';
import { dialSocket, dialTls } from '../../kafka/client/sockets.ts';
import { sourceOpener } from '../../kafka/client/source.ts';
import { nodeEnvironment } from '../../platform/environment.ts';
import { mskToken } from '../../platform/msk-token.ts';
import { contextOf } from '../../platform/tls/context.ts';
import { readAuthorities, readIdentity } from '../../platform/tls/stores.ts';
import { assumeRole, fetchOwnAwsKey } from './aws.ts';
import { post } from './post.ts';
import { readSecretFile } from './secret-files.ts';

export function nodeSources({ secretsDirectory, aws }: LinkLimits, cryptography: Cryptography): OpenSource {
  return sourceOpener({
    environment: nodeEnvironment,
    cryptography,
    awsLimits: aws,
    dial: dialSocket,
    secureDial,
    readFile: (path, setting) => readSecretFile(secretsDirectory, path, setting),
    post,
    fetchOwnAwsKey,
    assumeRole,
    mskToken,
  });
}

function secureDial(tls: SourceTls): ReturnType<SourcePlatform['secureDial']> {
  const hidden = (text: string | undefined) => (text === undefined ? undefined : new Secret(text));
  const passwords = { password: hidden(tls.password), keyPassword: hidden(tls.keyPassword) };
  try {
    const identity = tls.keystore.length === 0 ? undefined : readIdentity(tls.keystore, passwords);
    return dialTls(contextOf(identity, tls.truststore === undefined ? [] : readAuthorities(tls.truststore), tls), tls.checksHostname);
  } catch (error) {
    if (error instanceof FlotillaError) throw error;
    throw new FlotillaError('INVALID_CONFIG', `TLS cannot use the link's keystore (${messageOf(error)}). Issue its certificate again.`);
  }
}
