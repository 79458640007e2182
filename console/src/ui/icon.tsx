import type { IconNode } from "lucide";
import { h } from "preact";

/** A decorative icon: `<Icon icon={Pause} />`, with `import {Pause} from "lucide"`. */
export function Icon({ icon, class: className = "" }: { icon: IconNode; class?: string }) {
  return (
    <svg class={`icon ${className}`} viewBox="0 0 24 24" aria-hidden="true">
      {icon.map(([tag, attributes]) => h(tag, attributes as object))}
    </svg>
  );
}
