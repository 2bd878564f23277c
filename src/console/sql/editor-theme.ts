/** The editor's styles. The style sheets do not reach into its shadow root, but their variables do. */
import { EditorView } from '@codemirror/view';

const tint = (colour: string, percent: number) => `color-mix(in srgb, var(--${colour}) ${percent}%, var(--surface))`;

export const editorTheme = EditorView.theme({
  '&': { maxHeight: '40vh' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'var(--mono)', lineHeight: '1.6' },
  '.cm-content': { minHeight: '140px', padding: '6px 0', caretColor: 'var(--text)' },
  '.cm-line': { padding: '0 12px 0 6px' },
  '.cm-gutters': { border: 'none', backgroundColor: 'var(--surface)', color: 'var(--muted)' },
  '.cm-lineNumbers .cm-gutterElement': { minWidth: '30px', paddingRight: '8px' },
  '.cm-placeholder': { color: 'var(--muted)' },
  '.cm-specialChar': { color: 'var(--warn)' },

  '.keyword': { color: 'var(--accent)', fontWeight: '600' },
  '.function': { color: 'var(--pink)' },
  '.string': { color: 'var(--good)' },
  '.number': { color: 'var(--violet)' },
  '.variable': { color: 'var(--warn)' },
  '.comment': { color: 'var(--muted)', fontStyle: 'italic' },
  '.mistake': { backgroundColor: tint('bad', 11), textDecoration: 'underline wavy var(--bad)', textUnderlineOffset: '3px' },

  '.cm-tooltip': { border: '1px solid var(--edge)', borderRadius: '6px', backgroundColor: 'var(--surface)', boxShadow: '0 6px 20px #0003' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': {
    fontFamily: 'var(--mono)',
    maxHeight: '16em',
    maxWidth: 'min(440px, 90vw)',
    borderRadius: '5px',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': { padding: '4px 10px' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': { background: tint('accent', 14), color: 'var(--text)' },
  '.cm-completionMatchedText': { textDecoration: 'none', color: 'var(--accent)', fontWeight: '700' },
  '.cm-completionDetail': { marginLeft: '12px', color: 'var(--muted)', fontStyle: 'normal', fontSize: '12px' },
  '.cm-tooltip.cm-completionInfo': { padding: '8px 12px', fontSize: '13px' },
  '.cm-completionInfo p': { margin: '0 0 6px' },
  '.cm-completionInfo code': { display: 'block', fontFamily: 'var(--mono)', fontSize: '12px', color: 'var(--muted)' },
});
