import { FileCode, Plus, SearchX } from "lucide";
import type { ComponentChildren } from "preact";
import { useGet } from "../api/hooks";
import { useCan } from "../api/session";
import { dash } from "../lib/format";
import { href, hrefWith, navigate, useRoute } from "../lib/router";
import { Ago, Async, Button, Empty, Page, Panel, Table, Tabs } from "../ui";
import { Access } from "./access";
import { NewResources } from "./editor";
import { resourceLink } from "./model";
import { Requires, Status } from "./parts";
import { slow } from "./queries";
import { ResourcePage } from "./resource";
import { SchemaPanel, Schemas, useSchemas } from "./schemas";

export function Resources() {
  const [, section = "", name] = useRoute().path;
  if (name !== undefined) return <ResourcePage key={`${section}/${name}`} kind={section} name={name} />;
  if (section === "new") return <NewResources />;
  if (section === "schemas") return <SchemasPage />;
  return (
    <Frame section={section === "access" ? section : ""}>
      <Requires action="admin">{section === "access" ? <Access /> : <List />}</Requires>
    </Frame>
  );
}

function Frame({ section, aside, children }: { section: string; aside?: ComponentChildren; children: ComponentChildren }) {
  const tab = (path: string, label: string) => ({ label, href: href(path ? ["resources", path] : ["resources"]), current: path === section });
  const apply = (
    <Button variant="primary" icon={Plus} needs={{ action: "admin" }} onClick={() => navigate(href(["resources", "new"]))}>
      Apply YAML
    </Button>
  );
  return (
    <Page title="Resources" actions={apply} aside={aside}>
      <Tabs label="Resources" tabs={[tab("", "Definitions"), tab("schemas", "Schemas"), tab("access", "Access")]} />
      {children}
    </Page>
  );
}

function SchemasPage() {
  const selected = useRoute().query.get("schema");
  const schemas = useSchemas();
  const observer = useCan({ action: "observe" });
  return (
    <Frame section="schemas" aside={observer && selected && <SchemaPanel key={selected} id={selected} schemas={schemas} />}>
      <Requires action="observe">
        <Schemas schemas={schemas} selected={selected} />
      </Requires>
    </Frame>
  );
}

function List() {
  const filter = useRoute().query.get("filter") ?? "";
  const resources = useGet("/v1/resources", {}, slow);
  const setFilter = (text: string) => navigate(hrefWith({ filter: text || undefined }), { replace: true });
  return (
    <>
      {!!resources.data?.resources.length && (
        <input class="input list-filter" type="search" aria-label="Filter resources" placeholder="Filter by name or kind" value={filter} onInput={(event) => setFilter(event.currentTarget.value)} />
      )}
      <Panel flush>
        <Async query={resources}>
          {(data) => {
            const rows = data.resources.filter(({ kind, name }) => name.includes(filter) || kind.startsWith(filter));
            if (data.resources.length === 0) {
              return (
                <Empty icon={FileCode} title="No resources yet">
                  <p>Subscriptions, sources, schemas, retention policies, access rules and backups are defined in YAML. Choose Apply YAML to create one.</p>
                </Empty>
              );
            }
            if (rows.length === 0) {
              return (
                <Empty icon={SearchX} title="No matching resources">
                  <Button onClick={() => setFilter("")}>Clear filters</Button>
                </Empty>
              );
            }
            return (
              <Table
                label="Resources"
                rows={rows}
                rowKey={({ kind, name }) => `${kind}/${name}`}
                href={({ kind, name }) => resourceLink(kind, name)}
                columns={[
                  { title: "Name", cell: (resource) => resource.name },
                  {
                    title: "Kind",
                    grow: true,
                    cell: (resource) => (
                      <span class="inline">
                        {resource.kind} {resource.paused && <Status health={{ tone: "neutral", label: "Paused" }} />}
                      </span>
                    ),
                  },
                  { title: "Version", numeric: true, optional: true, cell: (resource) => resource.change },
                  { title: "Changed by", optional: true, cell: (resource) => resource.actor || dash },
                  { title: "Changed", numeric: true, cell: (resource) => <Ago value={resource.time} /> },
                ]}
              />
            );
          }}
        </Async>
      </Panel>
    </>
  );
}
