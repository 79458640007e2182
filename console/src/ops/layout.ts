export interface Edge {
  from: string;
  to: string;
}

export interface Cell {
  column: number;
  row: number;
}

/** The dimensions of the graph's grid, in pixels. */
export const grid = { width: 188, height: 80, columnGap: 40, rowGap: 20, margin: 20 };

/**
 * Assigns each node a cell, so that edges point from left to right except where they close a cycle. A node shares its
 * row with its first successor. The result depends only on the order of the arguments, so a change of status moves
 * nothing.
 */
export function layOut(ids: string[], edges: Edge[]): Map<string, Cell> {
  const successors = new Map<string, string[]>(ids.map((id) => [id, []]));
  for (const { from, to } of edges) successors.get(from)?.push(to);
  const targets = new Set(edges.map((edge) => edge.to));

  // A depth-first search drops the edges that close cycles, and orders the nodes topologically.
  const forward = new Map<string, string[]>();
  const finished = new Set<string>();
  const roots: string[] = [];
  const visit = (id: string) => {
    const next: string[] = [];
    forward.set(id, next);
    for (const to of successors.get(id) ?? []) {
      if (!forward.has(to)) visit(to);
      if (finished.has(to)) next.push(to);
    }
    finished.add(id);
  };
  for (const id of [...ids.filter((id) => !targets.has(id)), ...ids]) {
    if (forward.has(id)) continue;
    roots.push(id);
    visit(id);
  }

  const columns = new Map<string, number>();
  const column = (id: string) => columns.get(id) ?? 0;
  for (const id of [...finished].reverse()) {
    for (const to of forward.get(id) ?? []) columns.set(to, Math.max(column(to), column(id) + 1));
  }
  for (const id of roots) {
    const next = forward.get(id) ?? [];
    if (next.length > 0) columns.set(id, Math.min(...next.map(column)) - 1);
  }

  const cells = new Map<string, Cell>();
  let rows = 0;
  const place = (id: string, row: number) => {
    cells.set(id, { column: column(id), row });
    rows = Math.max(rows, row + 1);
    let first = true;
    for (const to of forward.get(id) ?? []) {
      if (cells.has(to)) continue;
      place(to, first ? row : rows);
      first = false;
    }
  };
  for (const id of roots) if (!cells.has(id)) place(id, rows);
  return cells;
}

/** Returns the top left corner of a cell. */
export function corner({ column, row }: Cell): { x: number; y: number } {
  return { x: grid.margin + column * (grid.width + grid.columnGap), y: grid.margin + row * (grid.height + grid.rowGap) };
}

type Point = [x: number, y: number];

/** Returns the SVG path of an edge. It runs between the cells, so it never passes behind a node. */
export function route(from: Cell, to: Cell): string {
  const start: Point = [corner(from).x + grid.width, corner(from).y + grid.height / 2];
  const end: Point = [corner(to).x, corner(to).y + grid.height / 2];
  if (to.column === from.column + 1) {
    const x = start[0] + grid.columnGap / 2;
    return rounded(to.row === from.row ? [start, end] : [start, [x, start[1]], [x, end[1]], end]);
  }
  const exit = start[0] + grid.columnGap / 4;
  const entry = end[0] - grid.columnGap / 3;
  const gutter = corner(from).y + grid.height + grid.rowGap / 2;
  return rounded([start, [exit, start[1]], [exit, gutter], [entry, gutter], [entry, end[1]], end]);
}

/** Connects points with horizontal and vertical lines that have rounded corners. */
function rounded(points: Point[]): string {
  const radius = 6;
  const toward = (from: Point, to: Point) => [from[0] + Math.sign(to[0] - from[0]) * radius, from[1] + Math.sign(to[1] - from[1]) * radius].join(" ");
  return points
    .map((point, i) => {
      const [previous, next] = [points[i - 1], points[i + 1]];
      if (!previous || !next) return `${previous ? "L" : "M"}${point.join(" ")}`;
      return `L${toward(point, previous)}Q${point.join(" ")} ${toward(point, next)}`;
    })
    .join("");
}
