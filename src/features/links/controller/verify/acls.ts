/** Compares the ACLs that a link copies with those of its source. */
import type { Acl } from '../../../../security/acl.ts';
import { aclText } from '../../../../security/acl-problems.ts';
import { aclFindings } from '../acl-findings.ts';
import { coversName, planAcls } from '../acl-plan.ts';
import { aclsSync, planInputOf } from '../acls.ts';
import { findingAbout } from '../findings.ts';
import { fetchSourceRights } from '../source-rights.ts';
import type { SyncRound } from '../sync.ts';
import { type Mismatch, mismatchTexts, readLasting, type VerifyRound } from './lasting.ts';
import type { ComparedItems } from './state.ts';

/** Also reports the rules that the link leaves out. It compares nothing if the link copies no ACLs. @throws The errors of LinkSource. */
export async function compareAcls(verify: VerifyRound): Promise<ComparedItems> {
  const { settings, link } = verify.round;
  if (!settings.copiesAcls || link.isSwitched) return { count: undefined, findings: [] };
  const reading = await readLasting(verify, aclsSync, readAcls);
  const advice = `Only one side has these ACLs. Run flotilla link describe ${link.name} to see why they do not follow.`;
  return { count: reading.count, findings: [...findingAbout(mismatchTexts(reading), 'error', 'acls-differ', advice), ...reading.findings] };
}

async function readAcls(round: SyncRound) {
  const rights = await fetchSourceRights(round);
  if (rights === undefined) return { mismatches: [], findings: [], count: undefined };
  const { image } = round.context.broker.metadata;
  const plan = planAcls(planInputOf(round, image), rights.acls);
  const names = round.only && [...round.only];
  const isChosen = (acl: Acl) => names === undefined || acl.resourceType !== 'topic' || names.some((name) => coversName(acl, name));
  const mismatches = plan.changes
    .filter(({ acl }) => isChosen(acl))
    .map(({ type, acl }): Mismatch => {
      const isAtSource = type === 'addCopiedAcl';
      return { subject: aclText(acl), source: isAtSource ? 'present' : 'absent', mirror: isAtSource ? 'absent' : 'present' };
    });
  return { mismatches, findings: aclFindings(round, image, rights, plan), count: plan.copied.filter(isChosen).length };
}
