// A show has 100 seats, which can be reserved.

import { entity, reject } from "gestadb";
import { z } from "zod";

const seats = z.object({ seats: z.int().positive() });

export const shows = entity({
  kind: "show",
  stateVersion: 1,
  state: z.object({ free: z.int() }),
  initial: () => ({ free: 100 }),
  commands: { Reserve: seats },
  events: { Reserved: seats },
  decide(show, { data }) {
    if (data.seats > show.free) return reject("sold_out", `${show.free} seats are left`);
    return { events: [{ type: "Reserved", data }], reply: { free: show.free - data.seats } };
  },
  fold: (show, { data }) => ({ free: show.free - data.seats }),
});
