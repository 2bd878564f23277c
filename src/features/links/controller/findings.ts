/** Builds findings: the errors, warnings and notes that a link reports to its operator. */
import type { LinkFinding } from '../../../contracts/links.ts';

const MAX_SUBJECTS = 100;
const SEVERITIES: readonly LinkFinding['severity'][] = ['error', 'warning', 'info'];

export const INCOMPLETE = 'These partitions differ from their source, or may. flotilla link describe says why.';

/** Builds a finding (an error, warning or note for the operator) about the link as a whole. */
export function finding(severity: LinkFinding['severity'], kind: string, message: string): LinkFinding {
  return { severity, kind, message, subjects: [], count: 0 };
}

/**
 * Builds one finding (an error, warning or note for the operator) that lists the affected `subjects`, such as topics or groups. Returns an
 * empty list if there are no subjects.
 */
export function findingAbout(subjects: Iterable<string>, severity: LinkFinding['severity'], kind: string, message: string): LinkFinding[] {
  const all = [...new Set(subjects)].sort();
  return all.length === 0 ? [] : [{ severity, kind, message, subjects: all.slice(0, MAX_SUBJECTS), count: all.length }];
}

/** Explains why a part of a filter matches nothing. */
export function unmatchedText(what: 'topic' | 'group'): string {
  const advice = `Check their spelling, and that the link's user may describe the ${what}s. A filter is no regular expression.`;
  return `These parts of the filter match no ${what} of the source. ${advice}`;
}

/** Sorts a link's findings with the most severe first, and drops duplicates. */
export function rankFindings(findings: readonly LinkFinding[]): LinkFinding[] {
  const distinct = new Map(findings.map((each) => [`${each.kind} ${each.message} ${each.subjects}`, each]));
  return [...distinct.values()].sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
}
