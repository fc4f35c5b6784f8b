import { useData } from 'vitepress';
import { defineComponent, h, onMounted, ref, watch } from 'vue';

/** Below this share of its size, a diagram's text is hard to read, so it scrolls instead. */
const SCALE_MIN = 0.55;
/** Mermaid's dark theme has pale notes, and lifelines as bright as the text that crosses them. */
const DARK_COLORS = { noteTextColor: '#fff', actorLineColor: '#666' };

let drawings = 0;

/** Draws a Mermaid diagram in the colors of the site's light or dark theme. */
export default defineComponent({
  props: { encoded: { type: String, required: true } },
  setup(props) {
    const { isDark } = useData();
    const frame = ref();

    async function redraw() {
      const wasDark = isDark.value;
      const svg = await draw(decodeURIComponent(props.encoded), wasDark);
      // The reader may have left the page, or switched the theme again.
      if (!frame.value || wasDark !== isDark.value) return;
      keepTargetInPlace(() => {
        frame.value.innerHTML = svg;
        const { style, viewBox } = frame.value.firstElementChild;
        style.minWidth = `${viewBox.baseVal.width * SCALE_MIN}px`;
      });
    }

    onMounted(() => watch([isDark, () => props.encoded], redraw, { immediate: true }));
    return () => h('div', { class: 'diagram', ref: frame, tabindex: 0 });
  },
});

/**
 * A diagram is drawn after the browser has scrolled to a link's target, and would push it away.
 *
 * @param {() => void} change
 */
function keepTargetInPlace(change) {
  const target = document.getElementById(decodeURIComponent(location.hash.slice(1)));
  const before = target?.getBoundingClientRect().top ?? -1;
  change();
  if (target && before >= 0 && before < innerHeight) {
    scrollBy(0, target.getBoundingClientRect().top - before);
  }
}

/**
 * @param {string} text
 * @param {boolean} isDark
 */
async function draw(text, isDark) {
  // Mermaid is large, so only pages with a diagram load it.
  const { default: mermaid } = await import('mermaid');
  mermaid.initialize({
    startOnLoad: false,
    theme: isDark ? 'dark' : 'neutral',
    themeVariables: isDark ? DARK_COLORS : {},
    fontFamily: 'system-ui, sans-serif',
    sequence: { mirrorActors: false, width: 110, actorMargin: 30, diagramMarginX: 10 },
  });
  drawings += 1;
  const { svg } = await mermaid.render(`diagram-${drawings}`, text);
  return svg;
}
