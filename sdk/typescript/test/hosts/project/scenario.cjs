// The application that each host runs. The host loads the modules in its own way.

module.exports = async function scenario({ gestadb, testing, z, assert, fs }) {
  const file = z.object({ modified: z.date(), tags: z.set(z.string()) });
  const files = gestadb.entity({
    kind: "file",
    strict: true,
    state: z.array(file),
    initial: () => [],
    commands: { Add: file },
    events: { Added: file },
    decide: (all, { data }) => (all.length > 0 ? gestadb.reject("full") : { events: [{ type: "Added", data }] }),
    fold: (all, { data }) => [...all, data],
  });
  // Under Jest, the values that Node.js's own modules return belong to another realm than the test and the package.
  const modified = fs.statSync("package.json").mtime;
  const content = fs.readFileSync("package.json");
  const add = { type: "Add", data: { modified, tags: new Set(["a"]) } };
  testing.given(files).when(add).emits({ type: "Added", data: add.data }).when(add).rejects("full");

  const node = await testing.server({ client: { timeoutMs: 60_000 } });
  try {
    const db = node.client;
    await db.startServing(files, { service: "files" });
    await db.execute(files, "f", add);
    const rejection = await db.execute(files, "f", add).catch((error) => error);
    assert.ok(rejection instanceof gestadb.GestaError);
    assert.equal(rejection.rejectionCode, "full");
    assert.equal((await db.state(files, "f")).state[0].modified.getTime(), modified.getTime());

    await db.append("contents", "f", [{ type: "Written", data: content }]);
    const [written] = await db.read({ topic: "contents" }).toArray();
    assert.ok(content.equals(written.data));
    const { rows } = await db.query("select ? = ? as same, length(?) as size", [modified, new Date(modified), content]);
    assert.equal(JSON.stringify(rows), JSON.stringify([{ same: 1, size: content.length }]));
    await assert.rejects(db.waitForState(files, "f", () => fs.promises.stat(".")), { code: "invalid" });
  } finally {
    await node.stop();
  }
};
