/**
 * Creates the tokens with which a cluster link logs in to Amazon MSK through IAM. They are signed with the link's access key or with the
 * broker's own AWS identity, and either of the two may first assume a role.
 */

import { type AccessKey, mskRegion, readJaas } from '../../base/kafka-logins.ts';
import { TokenCache } from '../../base/token-cache.ts';
import { forbiddenPart, isAwsRegion } from '../../contracts/aws-limits.ts';
import type { AwsRole, SourcePlatform } from './platform.ts';
import { invalidConfig, JAAS, MAX_CREDENTIAL_AGE_MS, type SettingValues, type SourceSettings } from './settings.ts';
import { isPubliclyVerified } from './tls.ts';
import { type Address, addressText } from './transport.ts';

const ACCESS_KEY = 'aws.access.key.id and aws.secret.access.key';

interface IamLogin {
  readonly region: string;
  /** The access key from the link's settings. Undefined if the link uses the broker's own AWS identity. */
  readonly key: AccessKey | undefined;
  readonly role: AwsRole | undefined;
}

/** The IAM tokens of one link. It caches the signing key, and signs a new token for each login. */
export class IamTokens {
  readonly #link: string;
  readonly #settings: SourceSettings;
  readonly #platform: SourcePlatform;
  readonly #keys: TokenCache<AccessKey>;

  /** Checks the settings, and that the operator allows them for every bootstrap address. @throws INVALID_CONFIG. */
  constructor(link: string, settings: SourceSettings, platform: SourcePlatform, values: SettingValues) {
    this.#link = link;
    this.#settings = settings;
    this.#platform = platform;
    this.#keys = new TokenCache(platform.environment, { maxAgeMs: MAX_CREDENTIAL_AGE_MS });
    for (const address of settings.bootstrap) this.#check(this.#readLogin(values), address);
  }

  /**
   * Returns a token for the broker at this address. Each address is checked against the operator's limits, because whoever receives a token
   * can use it at any cluster in the region.
   * @throws INVALID_CONFIG, and the errors of the platform.
   */
  async token(values: SettingValues, address: Address): Promise<string> {
    const platform = this.#platform;
    const login = this.#readLogin(values);
    const { region, key, role } = login;
    this.#check(login, address);
    const fetchKey = async () => {
      const own = key === undefined ? await platform.fetchOwnAwsKey(region) : { value: key, lifeMs: Number.POSITIVE_INFINITY };
      return role === undefined ? own : platform.assumeRole(own.value, role);
    };
    const signingKey = await this.#keys.get(fetchKey, login);
    return platform.mskToken(signingKey, region, platform.environment.wallMs());
  }

  #readLogin(values: SettingValues): IamLogin {
    const options = readJaas(values(JAAS) ?? '');
    const {
      awsRoleArn: arn,
      awsRoleSessionName,
      awsRoleExternalId: externalId,
      awsStsRegion,
      awsProfileName,
      awsRoleAccessKeyId,
    } = options;
    if (awsProfileName || awsRoleAccessKeyId) throw invalidConfig(`${JAAS} cannot have a profile or an access key. Set ${ACCESS_KEY}.`);
    const region = values('aws.region') ?? mskRegion(this.#settings.bootstrap.map(({ host }) => host));
    if (region === undefined) throw invalidConfig("IAM needs aws.region, because the brokers' names have no region.");
    if (!isAwsRegion(region) || !isAwsRegion(awsStsRegion || region))
      throw invalidConfig('aws.region or awsStsRegion is not valid. Write it as eu-central-1.');
    const accessKeyId = values('aws.access.key.id');
    const secretAccessKey = values('aws.secret.access.key');
    // Refuse a key id without a secret, or the reverse. Otherwise the link would silently use the broker's own AWS identity.
    if (!accessKeyId !== !secretAccessKey) throw invalidConfig(`Only one of ${ACCESS_KEY} is set. Set both.`);
    const sessionName = awsRoleSessionName || `flotilla-${this.#link}`.slice(0, 64);
    return {
      region,
      key: accessKeyId && secretAccessKey ? { accessKeyId, secretAccessKey, sessionToken: values('aws.session.token') } : undefined,
      role: arn ? { arn, sessionName, externalId, region: awsStsRegion || region } : undefined,
    };
  }

  /** Checks that the operator lets links use the broker's own identity for this address and role. A link's own key needs no permission. */
  #check({ region, key, role }: IamLogin, address: Address): void {
    if (key !== undefined) return;
    const part = forbiddenPart(this.#platform.awsLimits, { ...address, isVerified: isPubliclyVerified(this.#settings), region, role });
    if (part === undefined) return;
    if (part === 'endpoint')
      throw invalidConfig(
        `A broker's identity is used only for MSK's own names, over TLS with the public authorities, and not for ${addressText(address)}. ` +
          "Add it to flotilla.link.aws.allowed.endpoints in each broker's file.",
      );
    const allow = role === undefined ? 'set flotilla.link.aws.allow.identity=true' : 'add the role to flotilla.link.aws.allowed.roles';
    throw invalidConfig(
      `Links may not use this broker's identity in AWS${role ? ' for that role' : ''}. Set ${ACCESS_KEY}, or ${allow} in each broker's file.`,
    );
  }
}
