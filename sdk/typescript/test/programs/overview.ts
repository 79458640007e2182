import { z } from "zod";
import { Client, entity, reject } from "gestadb";

const seats = z.object({ seats: z.number().int().positive() });
const shows = entity({
  kind: "show", state: z.object({ free: z.number() }), initial: () => ({ free: 100 }),
  commands: { Reserve: seats }, events: { Reserved: seats, Released: seats },
  decide: (show, cmd) => cmd.data.seats > show.free ? reject("sold_out") : { events: [{ type: "Reserved", data: cmd.data }] },
  fold: (show, e) => ({ free: show.free + (e.type === "Released" ? e.data.seats : -e.data.seats) }), // e is a discriminated union
});
const db = new Client();
await db.append("visits", "home", [{ type: "Seen", data: { by: "ann" } }], { expect: "none" });
for await (const e of db.read({ topic: "show" }, { follow: true })) console.log(e.key, e.revision, e.type);
await db.close();
